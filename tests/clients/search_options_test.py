"""Tests that FT.CONFIG accepts those options that have no effect on search results."""

from harness.wire import Connection


def test_OptionChangesNoResult_IsAcceptedAndShown(shape):
    search = shape.redis().ft()
    for option, value, shown in (("TIMEOUT", 100, "100"), ("on_timeout", "FAIL", "fail"), ("DEFAULT_DIALECT", 1, "1"),
                                 ("MAXSEARCHRESULTS", 50_000, "50000"), ("MAXSEARCHRESULTS", -1, "unlimited")):
        assert search.config_set(option, value)
        assert search.config_get(option) == {option.upper(): shown}
    assert search.config_get("*").items() >= {"TIMEOUT": "100", "MINPREFIX": "2", "EXTLOAD": None}.items()
    assert search.config_get("TIME*") == search.config_get("nosuch") == {}


def test_BadRequest_IsRefusedAndChangesNothing(shape):
    client = shape.connect()
    before = client.must("FT.CONFIG", "GET", "*")
    for words, error in (("DEFAULT_DIALECT 2", "ERR DEFAULT_DIALECT is always 1 in Holdfast"),
                         ("MINPREFIX 1", "ERR MINPREFIX is always 2 in Holdfast"),
                         ("MAXSEARCHRESULTS 10", "ERR Holdfast does not enforce MAXSEARCHRESULTS"),
                         ("NOSUCH 1", "Invalid option"),
                         ("NOGC true", "Not modifiable at runtime"),
                         ("TIMEOUT", "Expected an argument, but none provided"),
                         ("TIMEOUT soon", "Could not convert argument to expected type"),
                         ("TIMEOUT -1", "Value is outside acceptable bounds"),
                         ("ON_TIMEOUT wait", "Invalid ON_TIMEOUT value")):
        assert client.do("FT.CONFIG", "SET", *words.split()).startswith(error)
    assert client.must("FT.CONFIG", "GET", "*") == before


def test_Get_HasTheShapesOfRediSearch(shape):
    with Connection(shape.entry.port) as connection:
        assert connection.ask("FT.CONFIG", "GET", "MINPREFIX") == b"*1\r\n*2\r\n+MINPREFIX\r\n$1\r\n2\r\n"
        connection.ask("HELLO", "3")
        assert connection.ask("FT.CONFIG", "GET", "MINPREFIX") == b"%1\r\n+MINPREFIX\r\n$1\r\n2\r\n"


def test_User_NeedsTheCategoryAdminOrSearch(shape):
    client = shape.connect()
    for number, (rules, is_allowed) in enumerate((("+@search", True), ("+@admin", True), ("+ft.config", True),
                                                  ("+@read +@write", False), ("+@all -@admin", False))):
        client.must("ACL", "SETUSER", f"user{number}", "on", ">secret", *rules.split())
        reply = shape.ask("FT.CONFIG", "SET", "TIMEOUT", 0, username=f"user{number}", password="secret")
        assert reply.startswith("OK" if is_allowed else "NOPERM"), rules

"""Sends random JSON commands, and checks the results against a model made of Python lists and dictionaries."""

import json
import random

NAMES = ("a", "b", "c", "", "é", 'x",', "\\", "a.b")


def text(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def merged(target, patch):
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value)
    return result


def places_in(value):
    return list(value) if isinstance(value, dict) else list(range(len(value))) if isinstance(value, list) else []


class Model:
    """The expected state of a JSON document, as Python values.

    Each method that changes a value returns the equivalent JSON command: its name, the arguments that follow the path,
    and its expected reply.
    """

    __test__ = False

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.root = [self.value(3) for _ in range(20)]

    def value(self, depth=2):
        kind, size = self.random.randrange(8 if depth else 4), self.random.randrange(6)
        if kind >= 6:
            return {name: self.value(depth - 1) for name in self.random.sample(NAMES, size)}
        if kind >= 4:
            return [self.value(depth - 1) for _ in range(size)]
        return (size, size / 4, self.random.choice((True, False, None)), self.random.choice(NAMES) * size**4)[kind]

    def step(self):
        """Changes the value at a random path. Returns the equivalent command and its expected reply."""
        path, value = "$", self.root
        while True:
            parent, place = value, self.random.choice(places_in(value))
            path, value = f"{path}[{text(place)}]", parent[place]
            if not places_in(value) or self.random.random() < 0.4:
                break
        name, words, reply = self.change(parent, place)
        return (f"JSON.{name}", "d", path, *map(text, words)), reply

    def change(self, parent, place):
        old, new, choice = parent[place], self.value(), self.random.randrange(8)
        if choice == 0 and parent is not self.root:
            del parent[place]
            return "DEL", [], 1
        if choice == 1 or old is None:
            parent[place] = new
            return "SET", [new], "OK"
        if isinstance(old, list):
            return self.change_array(old, new)
        if isinstance(old, dict):
            patch = {name: self.random.choice((None, self.value())) for name in self.random.sample(NAMES, 4)}
            parent[place] = merged(old, patch)
            return "MERGE", [patch], "OK"
        if isinstance(old, bool):
            parent[place] = not old
            return "TOGGLE", [], [int(not old)]
        if isinstance(old, str):
            parent[place] += NAMES[choice]
            return "STRAPPEND", [NAMES[choice]], [len(parent[place].encode())]
        parent[place] += choice
        return "NUMINCRBY", [choice], text([parent[place]])

    def change_array(self, array, new):
        choice = self.random.randrange(5)
        if choice == 0 or not array:
            array.append(new)
            return "ARRAPPEND", [new], [len(array)]
        index = self.random.randrange(-len(array), len(array))
        if choice == 1:
            return "ARRPOP", [index], [text(array.pop(index))]
        if choice == 2:
            array[:] = array[index:6]
            return "ARRTRIM", [index, 5], [len(array)]
        array.insert(index, new)
        return "ARRINSERT", [index, new], [len(array)]


def test_RandomCommands_AgreeWithTheModelAtEveryNode(shape):
    client = shape.connect()
    for seed in range(5):
        model = Model(seed)
        client.must("JSON.SET", "d", "$", json.dumps(model.root))
        steps = [model.step() for _ in range(200)]
        commands = [command for command, _ in steps]
        assert list(zip(commands, client.do_all(commands))) == steps, f"seed {seed}"
        for node in shape.nodes:
            assert node.ask("JSON.GET", "d") == text(model.root), f"seed {seed}"

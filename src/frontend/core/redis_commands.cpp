#include "frontend/core/redis_commands.hpp"

#include <ranges>

#include "frontend/core/local_command.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::frontend {

namespace {

// The names in COMMAND LIST of Redis 7.0, without HELP, and those that Redis up to 8.10 and Valkey
// up to 9.1 have added.
constexpr std::string_view kNames =
    "acl acl|cat acl|deluser acl|dryrun acl|genpass acl|getuser acl|list acl|load acl|log acl|save "
    "acl|setuser acl|users acl|whoami append arcount ardel ardelrange arget argetrange argrep "
    "arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset asking "
    "auth backup backup|abort backup|cleanup backup|list backup|seal backup|start backup|status "
    "bf.add bf.card bf.exists bf.info bf.insert bf.load bf.loadchunk bf.madd bf.mexists bf.reserve "
    "bf.scandump bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmove blmovem "
    "blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin cf.add cf.addnx cf.count cf.del "
    "cf.exists cf.info cf.insert cf.insertnx cf.loadchunk cf.mexists cf.reserve cf.scandump client "
    "client|caching client|capa client|getname client|getredir client|id client|import-source "
    "client|info client|kill client|list client|maint_notifications client|no-evict "
    "client|no-touch client|pause client|reply client|setinfo client|setname client|tracking "
    "client|trackinginfo client|unblock client|unpause cluster clusterscan cluster|addslots "
    "cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations "
    "cluster|count-failure-reports cluster|countkeysinslot cluster|delslots cluster|delslotsrange "
    "cluster|failover cluster|flushslot cluster|flushslots cluster|forget cluster|getkeysinslot "
    "cluster|getslotmigrations cluster|info cluster|keyslot cluster|links cluster|meet "
    "cluster|migrateslots cluster|migration cluster|myid cluster|myshardid cluster|nodes "
    "cluster|replicas cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch "
    "cluster|setslot cluster|shards cluster|slaves cluster|slot-stats cluster|slots "
    "cluster|syncslots cms.incrby cms.info cms.initbydim cms.initbyprob cms.merge cms.query "
    "command commandlog commandlog|get commandlog|len commandlog|reset command|count command|docs "
    "command|getkeys command|getkeysandflags command|info command|list config config|get "
    "config|resetstat config|rewrite config|set copy dbsize debug decr decrby del delex delifeq "
    "digest discard dump echo eval eval_ro evalsha evalsha_ro exec exists expire expireat "
    "expiretime failover fcall fcall_ro flushall flushdb ft._list ft.aggregate ft.aliasadd "
    "ft.aliasdel ft.aliaslist ft.aliasupdate ft.alter ft.config ft.create ft.cursor ft.dictadd "
    "ft.dictdel ft.dictdump ft.dropindex ft.explain ft.explaincli ft.hybrid ft.info ft.profile "
    "ft.search ft.spellcheck ft.sugadd ft.sugdel ft.sugget ft.suglen ft.syndump ft.synupdate "
    "ft.tagvals function function|delete function|dump function|flush function|kill function|list "
    "function|load function|restore function|stats geoadd geodist geohash geopos georadius "
    "georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit "
    "getdel getex getrange getset hdel hello hexists hexpire hexpireat hexpiretime hget hgetall "
    "hgetdel hgetex himport himport|discard himport|discardall himport|prepare himport|set hincrby "
    "hincrbyfloat hkeys hlen hmget hmset hotkeys hotkeys|get hotkeys|reset hotkeys|start "
    "hotkeys|stop hpersist hpexpire hpexpireat hpexpiretime hpttl hrandfield hscan hset hsetex "
    "hsetnx hstrlen httl hvals incr incrby incrbyfloat increx info json.arrappend json.arrindex "
    "json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear json.debug json.del "
    "json.forget json.get json.merge json.mget json.mset json.numincrby json.nummultby "
    "json.objkeys json.objlen json.resp json.set json.strappend json.strlen json.toggle json.type "
    "keys lastsave latency latency|doctor latency|graph latency|histogram latency|history "
    "latency|latest latency|reset lcs lindex linsert llen lmove lmovem lmpop lolwut lpop lpos "
    "lpush lpushx lrange lrem lset ltrim memory memory|doctor memory|malloc-stats memory|purge "
    "memory|stats memory|usage mget migrate module module|list module|load module|loadex "
    "module|unload monitor move mset msetex msetnx multi object object|encoding object|freq "
    "object|idletime object|refcount persist pexpire pexpireat pexpiretime pfadd pfcount pfdebug "
    "pfmerge pfselftest ping psetex psubscribe psync pttl publish pubsub pubsub|channels "
    "pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe quit "
    "randomkey readonly readwrite rename renamenx replconf replicaof reset restore restore-asking "
    "role rpop rpoplpush rpush rpushx sadd save scan scard script script|debug script|exists "
    "script|flush script|kill script|load script|show sdiff sdiffcard sdiffstore select set setbit "
    "setex setnx setrange shutdown sinter sintercard sinterstore sismember slaveof slowlog "
    "slowlog|get slowlog|len slowlog|reset smembers smismember smove sort sort_ro spop spublish "
    "srandmember srem sscan ssubscribe strlen subscribe substr sunion sunioncard sunionstore "
    "sunsubscribe swapdb sync tdigest.add tdigest.byrank tdigest.byrevrank tdigest.cdf "
    "tdigest.create tdigest.info tdigest.max tdigest.merge tdigest.min tdigest.quantile "
    "tdigest.rank tdigest.reset tdigest.revrank tdigest.trimmed_mean time topk.add topk.count "
    "topk.incrby topk.info topk.list topk.query topk.reserve touch trimslots ts.add ts.alter "
    "ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd "
    "ts.mget ts.mrange ts.mrevrange ts.nrange ts.nrevrange ts.queryindex ts.querylabels ts.range "
    "ts.read ts.revrange ttl type unlink unsubscribe unwatch vadd vcard vdim vemb vgetattr vinfo "
    "vismember vlinks vrandmember vrange vrem vsetattr vsim wait waitaof watch xack xackdel xadd "
    "xautoclaim xcfgset xclaim xdel xdelex xgroup xgroup|create xgroup|createconsumer "
    "xgroup|delconsumer xgroup|destroy xgroup|setid xidmprecord xinfo xinfo|consumers xinfo|groups "
    "xinfo|stream xlen xnack xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard "
    "zcount zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax "
    "zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex "
    "zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan "
    "zscore zunion zunionstore";

}  // namespace

std::string_view find_redis_command(std::string_view name,
                                    std::optional<std::string_view> subcommand) {
  for (const auto word : std::views::split(kNames, ' ')) {
    const std::string_view known(word);
    const std::size_t bar = known.find('|');
    if ((bar != std::string_view::npos) != subcommand.has_value()) continue;
    if (!same_word(known.substr(0, bar), name)) continue;
    if (!subcommand || same_word(known.substr(bar + 1), *subcommand)) return known;
  }
  return {};
}

std::vector<std::string_view> missing_redis_commands() {
  std::vector<std::string_view> missing;
  for (const auto word : std::views::split(kNames, ' ')) {
    const std::string_view name(word);
    if (find_spec(name) == nullptr) missing.push_back(name);
  }
  return missing;
}

}  // namespace holdfast::frontend

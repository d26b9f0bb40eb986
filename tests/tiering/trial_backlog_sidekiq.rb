# The Sidekiq application of `tests/tiering/trial BINARY sidekiq`. trial_backlog.py describes its roles.
require "sidekiq"
require "sidekiq/api"
require "zlib"

SENTINELS = ENV.fetch("SENTINELS").split(",").map { |port| { host: "127.0.0.1", port: Integer(port), timeout: 5 } }
PUSHERS = 16
TRACE = File.open(ENV.fetch("TRACE"), "a")

Redis.silence_deprecations = true
Sidekiq.redis = { url: "redis://mymaster/1", sentinels: SENTINELS, timeout: 60, size: PUSHERS + 5 }

def note(kind, number)
  TRACE.syswrite("#{kind} #{number}\n")
end

class Job
  include Sidekiq::Worker

  def perform(number, payload, checksum)
    note(Zlib.crc32(payload, number) == checksum ? "done" : "wrong", number)
  end
end

def push(number)
  payload = [Random.bytes(Integer(ENV.fetch("JOB_BYTES")) * 3 / 4)].pack("m0")
  begin
    Job.perform_async(number, payload, Zlib.crc32(payload, number))
  rescue Redis::BaseError => error
    warn(error.inspect)
    note("failed", number)
    sleep(0.1)
    retry
  end
  note("pushed", number)
end

if Sidekiq.server?
  Sidekiq.logger.level = Logger::WARN
elsif ARGV[0] == "work"
  exec("sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "16")
elsif ARGV[0] == "push"
  first, last = Integer(ARGV[1]), Integer(ARGV[2]) - 1
  Array.new(PUSHERS) { |at| Thread.new { (first + at).step(last, PUSHERS) { |number| push(number) } } }.each(&:join)
else
  # Sidekiq keeps no copy of a job that it has taken, so there is nothing to recover.
  puts Sidekiq::Queue.new.size
end

# The application for Sidekiq. application.py describes its roles.
require "sidekiq"
require "sidekiq/api"

SENTINELS = ENV.fetch("SENTINELS").split(",").map do |address|
  host, port = address.split(":")
  { host: host, port: Integer(port), timeout: 0.5 }
end
CONNECTION = { url: "redis://mymaster", sentinels: SENTINELS, role: :master, timeout: 1 }.freeze
PUSHERS = Integer(ENV.fetch("PUSHERS"))
RETRY_S = 0.1
TRACE = File.open(ENV.fetch("TRACE"), "a")

# Adds an event to the trace, if the text names a job.
def note(kind, text, detail = "")
  return unless (number = text.to_s[/job-(\d+)/, 1])

  seconds = Process.clock_gettime(Process::CLOCK_MONOTONIC)
  TRACE.syswrite(format("%.6f %d %s %s %s\n", seconds, Thread.current.object_id, kind, number, detail))
end

# Traces what redis-rb sends and receives.
module Observer
  def write(command)
    if command.first.to_s == "lpush"
      note("resent", command.last) if Thread.current[:last_push] == command.last
      Thread.current[:last_push] = command.last
    end
    super
  end

  def read
    super.tap { |reply| note("received", reply.last) if reply.is_a?(Array) && reply.first == "queue:default" }
  end
end
Redis::Client.prepend(Observer)
Redis.silence_deprecations = true

class Job
  include Sidekiq::Worker

  def perform(job)
    note("ran", job)
    sleep(rand * Integer(ENV.fetch("JOB_MS_MAX")) / 1000.0)
  end
end

def try_push(job)
  note("pushed", job)
  Job.perform_async(job)
  note("acknowledged", job)
rescue StandardError => error
  note("failed", job, error.inspect[0, 100])
  sleep(RETRY_S)
end

def produce
  Sidekiq.redis = CONNECTION.merge(size: PUSHERS, reconnect_attempts: Integer(ENV.fetch("RESENDS")))
  jobs = Thread::Queue.new
  PUSHERS.times { Thread.new { loop { try_push(jobs.pop) } } }
  $stdin.each_line { |line| jobs << "job-#{Integer(line)}" }
end

if Sidekiq.server?
  Sidekiq.redis = CONNECTION
  Sidekiq.logger.level = Logger::WARN
elsif ARGV.first == "work"
  exec("sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", ENV.fetch("CONCURRENCY"))
elsif ARGV.first == "produce"
  produce
else
  # Sidekiq keeps no copy of a job that it has taken, so there is nothing to recover.
  Sidekiq.redis = CONNECTION
  puts Sidekiq::Queue.new.size
end

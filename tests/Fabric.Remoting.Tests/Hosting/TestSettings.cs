using Akka.Configuration;

namespace Fabric.Remoting.Tests;

/// <summary>The cluster's own settings, for tests that can't wait as long.</summary>
internal static class TestSettings
{
    public static Config Fast { get; } = ConfigurationFactory.ParseString("""
        akka {
          scheduler.tick-duration = 20ms
          coordinated-shutdown.phases.actor-system-terminate.timeout = 1s
          remote.retry-gate-closed-for = 100ms
          cluster {
            periodic-tasks-initial-delay = 100ms
            gossip-interval = 100ms
            leader-actions-interval = 100ms
            unreachable-nodes-reaper-interval = 200ms
            seed-node-timeout = 500ms
            retry-unsuccessful-join-after = 500ms
            down-removal-margin = 100ms
            failure-detector {
              heartbeat-interval = 200ms
              acceptable-heartbeat-pause = 2s
            }
            split-brain-resolver.stable-after = 1s
          }
        }
        """);
}

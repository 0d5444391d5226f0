using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests;

/// <summary>Finds of any policy that it would cut one connection, and free a pod.</summary>
public sealed class SampleTrials : IPolicyDryRun
{
    public Task<PolicyTestResult> TestAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken)
    {
        var (now, first) = (SampleNode.Start, changed[0].Ref);
        TestedConnection Connection(string source, int host, DateTimeOffset last, bool isOpen, string reason, string? remedy) => new(
            source, IpAddress.Parse($"10.244.1.{host}"), $"{ns}/db", IpAddress.Parse("10.244.2.7"), null, "tcp/5432", now.AddHours(-2), last, isOpen, reason,
            [first], null, remedy);
        return Task.FromResult(new PolicyTestResult(now, new NodeName("node-a"),
            [.. changed.Select((p, i) => new TestedPolicy(p.Ref, false, i))], [new NodeName("node-a"), new NodeName("node-b")], [new(new NodeName("node-c"), "it sleeps")],
            212, 3, now.AddHours(-1),
            [
                Connection($"{ns}/web", 3, now, true, $"no rule of {first} allows it", "allow it"),
                Connection("jobs/backup (gone)", 4, now.AddMinutes(-30), false, $"no rule of {first} allows it", "allow it"),
            ],
            [Connection($"{ns}/cron", 5, now.AddMinutes(-40), false, $"now: no rule of {first} allows it", null)],
            [.. deleted.Select(name => new UnisolatedPod(name, PolicyDirection.Ingress))]));
    }
}

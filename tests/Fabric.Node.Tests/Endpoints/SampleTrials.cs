using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;

namespace Fabric.Node.Tests;

/// <summary>Finds of any policy that it would cut one connection and free a pod, and of any other change that it has every effect.</summary>
public sealed class SampleTrials : IChangeEvaluator
{
    public Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, TeamView? team, CancellationToken cancellationToken)
    {
        var now = SampleNode.Start;
        ImmutableArray<ChangeFinding> findings =
        [
            .. from proposed in change.Objects.Take(1)
               from effect in Enum.GetValues<Effect>()
               let field = new ResponsibleField(proposed.File, proposed.Id, ObjectAction.Changed, new FieldChange("spec.selector.version", "`v1`", "<b>@all"))
               select new ChangeFinding(effect, $"{change.Namespace}/web", $"{proposed.Id}", $"tcp/{80 + (int)effect}", "a reason", [field], Remedy: "a remedy",
                   Last: now.AddHours(-(int)effect)),
        ];
        return Task.FromResult(new WhatIfResult(now, now.AddDays(-7), 2, 212,
            [.. change.Objects.Select(o => new ChangedObject(o.Id, o.File, ObjectAction.Changed))],
            findings, findings.IsEmpty ? [] : [new(new NodeName("node-c"), "it sleeps")], change.Others, findings.IsEmpty ? [] : ["a limit"]));
    }

    public Task<PolicyTestResult> TestPoliciesAsync(
        ProposedChange change, ImmutableArray<string> deleted, TeamView? team, CancellationToken cancellationToken)
    {
        PolicyRef[] changed = [.. change.Objects.Select(o => new PolicyRef(o.Id.Kind, o.Id.Namespace, o.Id.Name))];
        var (now, first, ns) = (SampleNode.Start, changed[0], change.Namespace);
        TestedConnection Connection(string source, int host, DateTimeOffset last, bool isOpen, string reason, string? remedy) => new(
            source, IpAddress.Parse($"10.244.1.{host}"), $"{ns}/db", IpAddress.Parse("10.244.2.7"), null, "tcp/5432", now.AddHours(-2), last, isOpen, reason,
            [first], null, remedy);
        return Task.FromResult(new PolicyTestResult(now, new NodeName("node-a"),
            [.. changed.Select((p, i) => new TestedPolicy(p, false, i))], [new NodeName("node-a"), new NodeName("node-b")],
                [new(new NodeName("node-c"), "it sleeps")],
            212, 3, now.AddHours(-1),
            [
                Connection($"{ns}/web", 3, now, true, $"no rule of {first} allows it", "allow it"),
                Connection("jobs/backup (gone)", 4, now.AddMinutes(-30), false, $"no rule of {first} allows it", "allow it"),
            ],
            [Connection($"{ns}/cron", 5, now.AddMinutes(-40), false, $"now: no rule of {first} allows it", null)],
            [.. deleted.Select(name => new UnisolatedPod(name, PolicyDirection.Ingress))]));
    }
}

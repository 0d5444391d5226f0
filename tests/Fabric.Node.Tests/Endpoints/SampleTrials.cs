using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;

namespace Fabric.Node.Tests;

/// <summary>Reports every effect for any change.</summary>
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
}

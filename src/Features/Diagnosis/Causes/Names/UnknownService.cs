using Fabric.CommandLine;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client looks up a Service that does not exist.</summary>
internal sealed class UnknownService() : Hypothesis(Symptom.LookupError)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if (await LookedUpService.FindAsync(c) is not { Current: null, Name: var (name, ns, _), Timeline: var timeline } asked)
            return null;
        if (timeline.Versions is [_, ..])
            return asked.Explain(c, $"Service {ns}/{name} did not exist then", "Create the Service again.") with { Changes = timeline.Changes };
        // Two labels are more often a domain than a Service and its namespace.
        if (asked.Lookup.Name.Count('.') == 1 && timeline.Suggestions.IsEmpty)
            return null;
        var others = timeline.Suggestions.Select(key => key.Split('/')).ToList();
        // A StatefulSet's pod has a name only below its headless Service.
        var parents = others.Where(key => key[0] == ns && PodNames.BelongsTo(name, EndpointKind.StatefulSet, key[1]));
        var elsewhere = others.Where(key => key[1] == name).Select(key => $"{name}.{key[0]}").Concat(parents.Select(key => $"{name}.{key[1]}.{ns}.svc"))
            .ToList();
        var similar = elsewhere.Count > 0 ? elsewhere : [.. UnknownNameException.FindSimilarNames(name, timeline.Suggestions)];
        return asked.Explain(c, $"namespace {ns} has no Service {name}",
            similar.Count > 0 ? $"Did the client mean {List(similar, "or")}?" : "Check the name and the namespace, or create the Service.");
    }
}

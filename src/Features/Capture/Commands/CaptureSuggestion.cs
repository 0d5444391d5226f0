using Fabric.CommandLine;
using Fabric.Diagnosis;

namespace Fabric.Capture;

/// <summary>The capture that <c>fabric why</c> suggests when it can't name a cause.</summary>
internal sealed class CaptureSuggestion : INextStepSource
{
    public Remedy Suggest(WhyQuestion question, IReadOnlyList<Cause> symptoms)
    {
        var isLocal = question.Target is not null && EndpointName.Parse(question.Target, "").IsLocalhost;
        // These symptoms leave open on which hop the packets get lost.
        var needsUnderlay = question.Target is not null && symptoms.Any(cause => cause is Cause.NoAnswer or Cause.Unreachable or Cause.Stalled);
        var option = isLocal ? "--interface=lo" : needsUnderlay ? "--underlay" : null;
        return new Remedy($"To see the packets, {(symptoms.Count == 0 ? "connect during a capture" : "capture them")}:",
            (isLocal ? question with { Target = null } : question).ToCommand(CaptureCommand.Name, option, keepsScheme: false));
    }
}

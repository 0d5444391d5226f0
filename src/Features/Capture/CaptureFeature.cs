using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Captures the packets of pods and nodes (docs/guides/capture.md). <c>CaptureAgentFeature</c> declares the agent's part.</summary>
public static class CaptureFeature
{
    public static IContribution[] ForJournals() => [new CaptureEvents()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new CaptureCommands(), new CaptureSuggestion()];
}

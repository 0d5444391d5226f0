using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Names the causes of failed connections (docs/guides/why.md). <c>DiagnosisAgentFeature</c> records the evidence for that.</summary>
public static class DiagnosisFeature
{
    public static IContribution[] ForJournals() => [EvidenceJournal.Instance.Events, EvidenceJournal.Instance];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new DiagnosisCommands(), new NameLookupSource()];
}

using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>Records the pods' connections (docs/guides/flow-records.md). <c>FlowRecordsAgentFeature</c> declares the agent's part.</summary>
public static class FlowRecordsFeature
{
    public static IContribution[] ForJournals() => [new RecordedPackets()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new FlowRecordCommands()];
}

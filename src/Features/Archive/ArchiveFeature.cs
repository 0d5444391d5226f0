using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Keeps the nodes' history on a server (docs/guides/history-server.md). <c>ArchiveAgentFeature</c> declares the agent's part.</summary>
public static class ArchiveFeature
{
    public const string Condition = "HistoryArchived", ServerCondition = "HistoryServerHealthy";

    public static IContribution[] ForCommandLine() =>
        [new ArchiveConnector(), new ArchiveCheck(Condition, "history server"), new ArchiveCheck(ServerCondition, "history maintenance"), new HistoryGateway()];
}

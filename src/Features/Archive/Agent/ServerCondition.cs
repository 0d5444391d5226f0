using System.Text.Json;
using Fabric.Agent.Endpoints;

namespace Fabric.Archive.Agent;

/// <summary>The history server's own health, as of the last upload.</summary>
internal sealed record ServerCondition(NodeCondition Condition)
{
    /// <summary>What a server sends must not make the API server refuse the node's status.</summary>
    private const int MaxReasonLength = 64, MaxMessageLength = 1000;

    /// <returns>Null if the server is too old to report it.</returns>
    /// <exception cref="JsonException">The answer is invalid.</exception>
    public static ServerCondition? Parse(byte[] receipt)
    {
        if (JsonSerializer.Deserialize(receipt, ArchiveJson.Default.UploadReceipt) is not { Faults: var faults })
            return null;
        if (faults.IsEmpty)
            return new(new NodeCondition(ArchiveFeature.ServerCondition, IsTrue: true, "Healthy", "the history server keeps its limits"));
        var reason = faults[0].Reason is { Length: > 0 and <= MaxReasonLength } given && given.All(char.IsAsciiLetter) ? given : "Failing";
        var message = $"the history server reports: {string.Join("; ", faults.Select(fault => fault.Message))}";
        return new(new NodeCondition(ArchiveFeature.ServerCondition, IsTrue: false, reason, message[..Math.Min(message.Length, MaxMessageLength)]));
    }

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(Condition.IsTrue ? null : Condition.Message).WithObjectCondition(Condition);
}

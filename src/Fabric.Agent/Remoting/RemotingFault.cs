using System.Collections.Immutable;

namespace Fabric.Agent.Remoting;

/// <summary>Explains why an agent has no contact with others. It blames the network only if no other cause is known.</summary>
internal static class RemotingFault
{
    private const int MaxNames = 10;

    /// <param name="unreachable">The nodes that do not answer; empty if the agent has not joined.</param>
    public static string Describe(ImmutableArray<string> unreachable, string? joinFault, string? certificateFault, int port)
    {
        var symptom = unreachable.IsEmpty ? "this agent has not joined the other agents" : NoAnswerFrom(unreachable);
        return (certificateFault ?? (unreachable.IsEmpty ? joinFault : null)) is { } cause
            ? $"{symptom}: {cause}"
            : $"{symptom}. The agents must be running, and TCP port {port} must be open between the nodes in both directions";
    }

    public static string NoAnswerFrom(ImmutableArray<string> nodes) =>
        $"no answer from {string.Join(", ", nodes.Take(MaxNames))}{(nodes.Length > MaxNames ? $" and {nodes.Length - MaxNames} more" : "")}";
}

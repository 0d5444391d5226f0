using System.Net.Http.Headers;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;

namespace Fabric.Policy;

/// <summary>Which connections of all nodes policies would cut if they were applied.</summary>
internal static class PolicyTestQuestion
{
    /// <summary>Longer than the agent waits for all others.</summary>
    private static readonly TimeSpan s_within = TimeSpan.FromMinutes(2);

    /// <param name="deleted">Names of policies that would be deleted.</param>
    /// <param name="ns">The namespace of policies that name none.</param>
    /// <returns>The agent's answer, as it sent it and decoded.</returns>
    /// <exception cref="CommandException">Nobody answered, or the answer is an error.</exception>
    public static async Task<(byte[] Body, PolicyTestAnswer Answer)> AskAsync(
        AgentClient agent, PolicyFiles files, IEnumerable<string> deleted, string ns, CancellationToken cancellationToken)
    {
        var query = string.Join('&', deleted.Select(d => $"delete={Uri.EscapeDataString(d)}").Prepend($"namespace={Uri.EscapeDataString(ns)}"));
        using var body = new ByteArrayContent(files.Policies.IsEmpty ? [] : files.ToJson());
        body.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        return await agent.PostAsync($"{PolicyPaths.TestPolicies}?{query}", PolicyAnswerJson.Default.PolicyTestAnswer, cancellationToken, s_within, body);
    }
}

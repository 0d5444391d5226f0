using System.Net.Http.Headers;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Asks which connections on all nodes the policies would cut if they were applied.</summary>
internal static class PolicyTestRequest
{
    /// <summary>Longer than the agent waits for the other agents.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    /// <param name="deleted">Names of policies that would be deleted.</param>
    /// <param name="ns">The namespace of policies that specify none.</param>
    /// <param name="team">Restricts the result to what a team (a namespace-scoped user) may see; null for no restriction.</param>
    /// <returns>The agent's response, both raw and decoded.</returns>
    /// <exception cref="CommandException">No agent responded, or the response is an error.</exception>
    public static async Task<(byte[] Body, PolicyTestResult Answer)> SendAsync(
        AgentClient agent, PolicyFiles files, IEnumerable<string> deleted, string ns, CancellationToken cancellationToken, TeamScope? team = null)
    {
        var query = string.Join('&', deleted.Select(d => $"delete={Uri.EscapeDataString(d)}").Prepend($"namespace={Uri.EscapeDataString(ns)}"));
        if (team is not null)
            query += $"&teamSince={Rfc3339TimeConverter.Text(team.Since)}";
        using var body = new ByteArrayContent(files.Policies.IsEmpty ? [] : files.ToJson());
        body.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        return await agent.PostAsync($"{PolicyPaths.TestPolicies}?{query}", PolicyResultJson.Default.PolicyTestResult, cancellationToken, s_timeout, body);
    }
}

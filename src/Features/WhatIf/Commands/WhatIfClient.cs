using System.Net.Http.Headers;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>Asks an agent to evaluate a change against the connections of all nodes.</summary>
/// <param name="team">Restricts the result to what a team (a namespace-scoped user) may see; null for no restriction.</param>
internal sealed class WhatIfClient(AgentClient agent, TeamScope? team = null)
{
    /// <summary>Longer than the agent waits for the other agents.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    /// <exception cref="CommandException">No agent responded, or the response is an error.</exception>
    public async Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, CancellationToken cancellationToken)
    {
        using var body = BodyOf(JsonSerializer.SerializeToUtf8Bytes(change, WhatIfJson.Default.ProposedChange));
        var path = $"{WhatIfPaths.WhatIf}?since={Rfc3339TimeConverter.Text(since)}&{ScopeOf(change.Namespace)}";
        return (await agent.PostAsync(path, WhatIfJson.Default.WhatIfResult, cancellationToken, s_timeout, body)).Answer;
    }

    private static ByteArrayContent BodyOf(byte[] json) => json.Length > ProposedChange.MaxBytes
        ? throw new CommandException(ExitCode.Usage, $"the change has more than {ProposedChange.MaxBytes >> 20} MiB: evaluate fewer objects at once")
        : new ByteArrayContent(json) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } };

    private string ScopeOf(string ns) =>
        $"namespace={Uri.EscapeDataString(team?.Namespace ?? ns)}{(team is null ? "" : $"&teamSince={Rfc3339TimeConverter.Text(team.Since)}")}";
}

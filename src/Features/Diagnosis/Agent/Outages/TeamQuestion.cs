using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Diagnosis.Agent;

/// <summary>Runs <c>fabric why</c> for a question.</summary>
/// <returns>Null if it gives no answer.</returns>
internal delegate Task<WhyAnswer?> AskWhy(TeamQuestion question, CancellationToken cancellationToken);

/// <summary>A question to <c>fabric why</c> that is answered as for the workload's own team, because every user of a namespace can read its Events.</summary>
internal sealed record TeamQuestion(TeamScope Team, WhyQuestion Question)
{
    private const long MaxHeapBytes = 256 << 20;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(25);

    public static TeamQuestion About(InvolvedObject workload, TrafficFlow failed, TeamScope team)
    {
        var flow = new TeamFlows(team).Restrict(failed);
        var isKnownKind = workload.Kind is "Deployment" or "ReplicaSet" or "StatefulSet" or "DaemonSet" or "Job";
        var source = isKnownKind ? $"{workload.Kind.ToLowerInvariant()}/{workload.Name}" : $"pod/{flow.Source.Pod}";
        if (flow.Lookup is { } lookup)
            return new(team, new WhyQuestion(source, $"dns://{lookup.Name}", team.Namespace, null, null));
        var target = flow.Service?.Name is { } service ? $"svc/{service.Split('/')[1]}" : $"{flow.RequestedAddress}";
        var port = flow.Service?.Port ?? flow.Port;
        var protocol = port == 0 ? PacketProtocol.Icmp : (PacketProtocol)flow.Protocol;
        return new(team, new WhyQuestion(source, target, team.Namespace, protocol, port == 0 ? null : port));
    }

    /// <summary>Runs the command beside the agent's program. It has a process of its own, so that a large answer can't exhaust the agent's memory.</summary>
    public async Task<WhyAnswer?> RunAsync(string adminSocket, ILogger log, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "fabric"),
            ["why", .. Question.ToArguments(keepsScheme: true), "--since", "30m", "-o", "json"])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
            Environment =
            {
                [TeamScope.Variable] = Team.ToVariable(), [CommonOptions.SocketVariable] = adminSocket, ["DOTNET_GCHeapHardLimit"] = $"{MaxHeapBytes:x}",
            },
        };
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(s_timeout);
        var error = "";
        try
        {
            using var process = await Task.Run(() => Process.Start(start)!, cancellationToken);
            await using var kill = timeout.Token.Register(process.Kill);
            var (output, errors) = (process.StandardOutput.ReadToEndAsync(cancellationToken), process.StandardError.ReadToEndAsync(cancellationToken));
            await process.WaitForExitAsync(cancellationToken);
            error = await errors;
            return JsonSerializer.Deserialize(await output, WhyAnswerJson.Default.WhyDocument)?.Diagnosis;
        }
        catch (Exception e) when (e is System.ComponentModel.Win32Exception or JsonException)
        {
            log.LogInformation("the failing connections of {Workload} in namespace {Namespace} could not be diagnosed: {Reason}",
                Question.Source, Team.Namespace, error.Length > 0 ? error.Split('\n')[0] : e.Message);
            return null;
        }
    }
}

/// <summary>The fields of <see cref="DiagnosisResult"/> that an Event needs.</summary>
internal sealed record WhyAnswer(DiagnosisStatus Status, string Summary, ImmutableArray<WhyIncident> Incidents)
{
    public bool IsFailing => Status is DiagnosisStatus.Fails or DiagnosisStatus.Partly;
}

internal sealed record WhyIncident(string Cause, string? Explanation = null, string? LikelyCause = null, DateTimeOffset? LastSuccess = null,
    DateTimeOffset? To = null);

internal sealed record WhyDocument(WhyAnswer? Diagnosis);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(WhyDocument))]
internal sealed partial class WhyAnswerJson : JsonSerializerContext;

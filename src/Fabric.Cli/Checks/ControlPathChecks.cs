using System.Globalization;
using System.Net;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A node, with the host-network test pod that sends its probes.</summary>
/// <param name="Agent">Where the node's agent listens; null if none does.</param>
internal sealed record ControlHost(string Node, TemporaryPod Pod, IPEndPoint? Agent);

/// <summary>Opens the connections that agents need from each node: to the API server, and to the next node's running agent.</summary>
/// <remarks>The agents' own connections prove little, because a stateful firewall keeps those that are older than its rules.</remarks>
internal sealed class ControlPathChecks(CheckRun run)
{
    public const string AgentPort = "agent-port";

    private const string ApiServer = "api-server";

    public async Task<IEnumerable<CheckResult>> RunAsync(ControlHost[] hosts)
    {
        var server = await ApiServerAsync();
        ControlHost[] agents = [.. hosts.Where(host => host.Agent is not null)];
        var results = await Task.WhenAll(hosts.Select(host =>
            SendAsync(host, server, agents.Length > 1 && Array.IndexOf(agents, host) is >= 0 and var index ? agents[(index + 1) % agents.Length] : null)));
        return results.SelectMany(hostResults => hostResults);
    }

    public static CheckResult AgentPortResult(string? error, int port, string target) => error is null
        ? CheckResult.Pass(AgentPort, $"TCP {port} is open between nodes")
        : CheckResult.Fail(AgentPort, $"TCP port {port} of {target} is blocked: {error}", $"allow TCP port {port} between all nodes");

    /// <returns>Null if the agents use a kubeconfig or no Kubernetes API, or the Service <c>kubernetes</c> has no address.</returns>
    private async Task<ApiServerAddress?> ApiServerAsync()
    {
        var options = run.Installation.Options;
        if (options.GetValueOrDefault("kubernetes", "auto") is not ("auto" or "in-cluster")
            || options.GetValueOrDefault("cluster-store", "").Contains("kubeconfig=", StringComparison.Ordinal))
            return null;
        if (run.Installation.ApiServer is { } configured)
            return configured;
        var service = await new KubectlReader(run.Kubectl).GetAsync(ServiceObject.Resource, "default", "kubernetes", run.Interrupted);
        return service.Spec is { ClusterIPs: [var address, ..], Ports: [{ Port: { } port }, ..] } ? new ApiServerAddress(address, $"{port}") : null;
    }

    private async Task<IEnumerable<CheckResult>> SendAsync(ControlHost from, ApiServerAddress? server, ControlHost? next)
    {
        var probes = new List<(string Check, Probe Probe, Func<string?, CheckResult> ToResult)>();
        if (server is not null && ushort.TryParse(server.Port, CultureInfo.InvariantCulture, out var port))
        {
            var remedy = run.Installation.ApiServer is null
                ? "check kube-proxy; without it, set apiServer.host and apiServer.port" : "correct apiServer.host and apiServer.port, or open the firewall";
            probes.Add((ApiServer, Probe.Connect(server.Host, port), error => error is null ? CheckResult.Pass(ApiServer, $"nodes connect to {server.Url}")
                : CheckResult.Fail(ApiServer, $"the node can't connect to {server.Url}: {error}", remedy)));
        }
        if (next is { Agent: { } agent })
            probes.Add((AgentPort, Probe.Connect($"{agent.Address}", agent.Port), error => AgentPortResult(error, agent.Port, $"{next.Node} ({agent.Address})")));
        if (probes.Count == 0)
            return [];
        await using var session = new ProbeSession(run.Kubectl, from.Pod, run.ProbeToken);
        return probes.Zip(await session.SendAsync(probes.Select(sent => sent.Probe), run.Interrupted), (sent, result) =>
            sent.ToResult(result.Error) with { Node = from.Node });
    }
}

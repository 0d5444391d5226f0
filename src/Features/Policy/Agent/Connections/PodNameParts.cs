using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Policy.Agent;

internal static class PodNameParts
{
    /// <summary>
    /// In a larger cluster, remote pod names are not resolved. The node of a popular pod, such as a DNS server, would be queried by every agent, each over a
    /// connection that stays open.
    /// </summary>
    private const int MaxNodes = 500;

    /// <summary>Resolves addresses to pod names, on this node and on others.</summary>
    public static IServiceCollection AddPodNames(this IServiceCollection services) => services
        .AddSingleton(s => new PodDirectory(
            s.GetRequiredService<NodeOptions>().NodeName, s.GetService<KubernetesLink>()?.Pods, s.GetRequiredService<TimeProvider>()))
        .AddPart<PodNameServer>().AddSingleton<IAdminRoutes>(s => s.GetRequiredService<PodNameServer>())
        .AddSingleton(s => new RemotePodNames(
            s.GetService<AgentRemoting>() is { } remoting ? CreateSender(remoting, s.GetRequiredService<NodeProjection>()) : null,
            s.GetRequiredService<TimeProvider>()));

    private static NodeRequestSender CreateSender(AgentRemoting remoting, NodeProjection projection) => async (node, path, cancellationToken) =>
    {
        if (projection.State.Tunnels.Count >= MaxNodes)
            throw new IOException($"other nodes are not queried in a cluster of more than {MaxNodes} nodes");
        var underlay = projection.State.Tunnels.GetValueOrDefault(node)?.Vteps[0].ToIPAddress();
        using var response = new MemoryStream();
        var status = 0;
        await Task.Run(() => remoting.QueryAsync(node, underlay, path, s => status = s, response, cancellationToken), CancellationToken.None);
        return status == 200 ? response.ToArray() : throw new IOException($"node {node} answers with status {status}");
    };
}

/// <summary>Keeps the <see cref="PodDirectory"/> current, and serves other agents' queries from it.</summary>
internal sealed class PodNameServer(PodDirectory directory, NodeProjection projection, EventLoop loop) : IAgentPart, IAdminRoutes
{
    public bool StartsBeforeRecovery => true;

    public IEnumerable<AdminRoute> Routes => [new(PodNamesResult.Path, HandleAsync, "address")];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        Update();
        projection.Changed += Update;
        try
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
        finally
        {
            projection.Changed -= Update;
        }

        void Update() => directory.Update(projection.State);
    }

    private async Task HandleAsync(AdminRequest request)
    {
        var addresses = request.Query["address"].Select(text => IpAddress.TryParse(text, null, out var address) ? address
            : throw new AdminException(400, "address must be an IP address", "address", text)).ToHashSet();
        var response = await loop.RunAsync(() => Task.FromResult(new PodNamesResult([.. directory.HistoryOf(addresses)])));
        await request.WriteAsync(response, PodNamesJson.Default.PodNamesResult);
    }
}

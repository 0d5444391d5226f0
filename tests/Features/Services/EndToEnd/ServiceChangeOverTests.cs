using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The bridge begins to translate a Service that kube-proxy has served, as in an upgrade from the previous release.</summary>
[Collection(nameof(ServiceAgentLab))]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class ServiceChangeOverTests(ServiceAgentLab lab)
{
    /// <summary>So many that not all get the same of two endpoints by chance.</summary>
    private const int Connections = 12;

    [SkippableFact]
    public Task Connections_that_kube_proxy_has_begun_live_on_beside_it_and_without_it() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubeProxy.Missing(KubeProxyMode.Nftables) is not null, LabKubeProxy.Missing(KubeProxyMode.Nftables));
        var node = lab.First;
        using var client = await node.AddPodAsync();
        using var near = await node.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = EchoConnections.Serve(near.Namespace, ServiceAgentLab.PodPort);
        using var farServer = EchoConnections.Serve(far.Namespace, ServiceAgentLab.PodPort);
        using var connections = new EchoConnections();
        // The bridge leaves port 80 to the host while the Service has another one.
        lab.PutWeb("TCP", 81, near, far);
        await FabricTool.UntilJournalledAsync(node, "default/web", near.Address);
        var web = new KubeProxyService("default/web:http", ServiceAgentLab.Web, 80,
            new KubeProxyEndpoint(near.Address, ServiceAgentLab.PodPort, node.Lab.Name),
            new KubeProxyEndpoint(far.Address, ServiceAgentLab.PodPort, lab.Second.Lab.Name));

        var proxy = new LabKubeProxy(node.Lab, KubeProxyMode.Nftables);
        proxy.Program([web]);
        await OpenAsync("through kube-proxy");
        lab.PutWeb(near, far);
        await FabricTool.UntilJournalledAsync(node, "default/web", "tcp/80");
        await OpenAsync("beside kube-proxy");

        await ServeAsync("all");
        proxy.Dispose();
        await OpenAsync("without kube-proxy");

        proxy.Program([web]);
        await ServeAsync("pods");
        await OpenAsync("with kube-proxy again");
        proxy.Dispose();

        async Task OpenAsync(string when)
        {
            await connections.OpenAsync(client.Namespace, ServiceAgentLab.Web, 80, Connections);
            await connections.MustAllAnswerAsync(when);
        }

        async Task ServeAsync(string services)
        {
            node.Options["services"] = services;
            await node.CrashAndRestartAsync();
        }
    });
}

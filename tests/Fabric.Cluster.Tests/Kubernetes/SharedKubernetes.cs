using Fabric.Contracts;
using Fabric.Lab;

namespace Fabric.Cluster.Tests;

/// <summary>One real API server for all tests, which take turns since some restart it; each has a namespace of its own.</summary>
internal static class SharedKubernetes
{
    /// <summary>The collection of those who use it.</summary>
    public const string Users = "kube-apiserver";

    private static readonly Lazy<LabKubernetes> Started = new(() =>
    {
        var server = LabKubernetes.Start();
        server.Apply(WidgetObject.Definition);
        AwaitWatchCache(server);
        return server;
    });

    public static LabKubernetes Server => Started.Value;

    public static void Stop()
    {
        if (Started.IsValueCreated)
            Server.Dispose();
    }

    /// <summary>kube-apiserver fills a kind's watch cache at its first use. Until then watches and this list get 429, which kubectl retries.</summary>
    public static void AwaitWatchCache(LabKubernetes server) => server.Kubectl("get", "--raw", "/apis/test.fabric.cni.dev/v1/widgets?resourceVersion=0");
}

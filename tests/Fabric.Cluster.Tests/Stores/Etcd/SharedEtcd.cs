using Fabric.Lab;

namespace Fabric.Cluster.Tests;

/// <summary>One etcd for all tests that disturb nothing; each has a prefix of its own.</summary>
internal static class SharedEtcd
{
    private static readonly Lazy<LabEtcd> Started = new(() => Task.Run(StartAsync).GetAwaiter().GetResult());
    private static int _prefixes;

    public static LabEtcd Etcd => Started.Value;

    public static void Stop()
    {
        if (Started.IsValueCreated)
            Etcd.Dispose();
    }

    public static EtcdOptions NewPlace(LabEtcd? etcd = null, string more = "") => Options(
        $"{(etcd ?? Etcd).Uri}?prefix=/t{Interlocked.Increment(ref _prefixes)}{more}");

    public static EtcdOptions Options(string uri) => ((ClusterStoreUri.Etcd)ClusterStoreUri.Parse(uri)).Options;

    /// <summary>The process's first request also compiles the gRPC client, which on a busy machine takes longer than a request may.</summary>
    private static async Task<LabEtcd> StartAsync()
    {
        var etcd = LabEtcd.Start();
        await using var store = EtcdClusterStore.Open(NewPlace(etcd), "default", TimeProvider.System);
        await LabWait.UntilAsync(
            async () => await store.PutLeaseAsync("first", "{}"u8.ToArray(), TimeSpan.FromSeconds(1), 0, default) is not LeaseOutcome.Unknown,
            "etcd accepts a write", TimeSpan.FromMinutes(1));
        return etcd;
    }
}

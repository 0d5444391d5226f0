namespace Fabric.Cluster;

/// <summary>A running lease watch: the gRPC stream (<paramref name="Feed"/>) and the buffer that it fills (<paramref name="Watch"/>).</summary>
/// <param name="Running">The feed's task. It ends after <paramref name="Stop"/> is cancelled, and disposes that token source.</param>
internal sealed record EtcdLeaseWatch(EtcdFeed Feed, EtcdWatch Watch, CancellationTokenSource Stop, Task Running);

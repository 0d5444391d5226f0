namespace Fabric.Bench;

/// <summary>Where a client finds its server.</summary>
internal readonly record struct PathKind(bool IsV6, bool IsRemote, bool HasService)
{
    public override string ToString() => $"{(IsV6 ? "IPv6" : "IPv4")}, {(IsRemote ? "two nodes" : "one node")}";
}

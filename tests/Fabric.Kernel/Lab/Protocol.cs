namespace Fabric.Kernel;

/// <summary>The transport protocols of Kubernetes, by their IP protocol numbers.</summary>
public enum Protocol
{
    Tcp = 6,
    Udp = 17,
    Sctp = 132,
}

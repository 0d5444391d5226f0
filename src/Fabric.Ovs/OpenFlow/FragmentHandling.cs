namespace Fabric.Ovs.OpenFlow;

/// <summary>What a bridge's flows see of IP fragments (ovs-ofctl(8), <c>set-frags</c>).</summary>
public enum FragmentHandling
{
    /// <summary>Ports, ICMP type and ICMP code are 0 in every fragment. A bridge starts with this.</summary>
    Normal = 0,

    /// <summary>Fragments are dropped before the first table.</summary>
    Drop = 1,

    /// <summary>The first fragment has its ports, ICMP type and ICMP code.</summary>
    NxMatch = 3,
}

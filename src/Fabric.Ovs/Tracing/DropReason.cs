namespace Fabric.Ovs.Tracing;

/// <summary>Why a packet was dropped.</summary>
public enum DropReason
{
    /// <summary>A table miss: no flow matches.</summary>
    NoMatch,

    /// <summary>The matching flow has no actions.</summary>
    ByFlow,

    /// <summary>The flow has actions, but neither outputs the packet nor continues in another table.</summary>
    NoOutput,

    /// <summary>The output port is the ingress port, and the flow does not use IN_PORT.</summary>
    SamePort,

    /// <summary>The bridge has no port of this number.</summary>
    NoSuchPort,

    /// <summary>The TTL has expired.</summary>
    TtlExpired,

    /// <summary>The tables form a loop; Open vSwitch gives up and drops the packet.</summary>
    Endless,
}

namespace Fabric.Entities;

/// <summary>
/// The purpose of a flow, stored in bits 56–59 of its cookie. The numbers are a storage format. Features declare their own values from 4 on, which
/// docs/ovs-pipeline.md lists.
/// </summary>
public enum FlowKind : byte
{
    /// <summary>The base flows of the bridge and its networks, which do not depend on pods or peers.</summary>
    Bridge = 0,

    /// <summary>The gateway port, which connects the bridge to the host.</summary>
    Gateway = 1,

    /// <summary>Another node.</summary>
    Peer = 2,

    /// <summary>A pod on this node.</summary>
    Pod = 3,

    /// <summary>A feature programs these flows directly, because they change too often for the core's desired flow set and the journal.</summary>
    Unplanned = 15,
}

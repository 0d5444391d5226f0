namespace Fabric.Entities;

/// <summary>Keys of OVSDB external_ids that mark Fabric's own rows. Ownership is read from them, never from names.</summary>
public static class ExternalIds
{
    /// <summary>The bridge whose agent made the row.</summary>
    public const string Owner = "fabric.cni.dev/owner";

    /// <summary>CONTAINER/IFNAME of a pod's port.</summary>
    public const string Attachment = "fabric.cni.dev/attachment";

    /// <summary>The attachment as JSON. A node that lost its journal rebuilds the attachment from it.</summary>
    public const string Record = "fabric.cni.dev/record";

    /// <summary>The node at the other end of a path that BFD watches.</summary>
    public const string Peer = "fabric.cni.dev/peer";

    /// <summary>Marks a host interface that connects the bridge to hosts outside the cluster.</summary>
    public const string Uplink = "fabric.cni.dev/uplink";

    /// <summary>The node whose agent made a port or a mirror on a bridge that is not Fabric's. These have no <see cref="Owner"/>.</summary>
    public const string Node = "fabric.cni.dev/node";

    /// <summary>On the row of the Open_vSwitch table: <c>flow-restore-wait</c> was set for Fabric's bridge, and the agent is to clear it.</summary>
    public const string FlowRestoreWait = "fabric.cni.dev/flow-restore-wait";

    public const string PodNamespace = "fabric.cni.dev/pod-namespace";

    public const string PodName = "fabric.cni.dev/pod-name";

    public const string PodUid = "fabric.cni.dev/pod-uid";

    /// <summary>The pod's MAC, as other tools on Open vSwitch expect it (ovs-vswitchd.conf.db(5), Interface).</summary>
    public const string AttachedMac = "attached-mac";
}

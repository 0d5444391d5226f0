namespace Fabric.Compatibility.Agent;

/// <summary>The external_ids keys by which ovs-cni finds its rows. Fabric writes them too, so that each can delete the other's attachments.</summary>
public static class OvsCniIds
{
    public const string Owner = "owner";

    /// <summary>The value of <see cref="Owner"/>.</summary>
    public const string OwnerValue = "ovs-cni.network.kubevirt.io";

    /// <summary><c>CNI_NETNS</c>.</summary>
    public const string Sandbox = "contNetns";

    /// <summary><c>CNI_IFNAME</c>.</summary>
    public const string Interface = "contIface";

    public const string PodUid = "contPodUid";

    /// <summary>On the Interface: the OVN logical port.</summary>
    public const string LogicalPort = "iface-id";
}

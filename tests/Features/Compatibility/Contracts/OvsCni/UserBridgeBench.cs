using Fabric.Compatibility.Agent;
using Fabric.Messages;

namespace Fabric.Contracts;

/// <summary>Bridges that are not Fabric's, and what their users do to them. Used on the event loop.</summary>
public abstract class UserBridgeBench
{
    public const string Bridge = "fabt-br1";

    /// <summary>An agent's view of the bridges. Another one is another agent's, after a restart.</summary>
    public abstract IUserBridges NewBridges();

    public abstract void AddBridge(string name);

    /// <summary>The host's end of a pod's veth.</summary>
    public abstract void AddDevice(InterfaceName name);

    public abstract void ChangeTag(InterfaceName port, int tag);

    public abstract void DeletePort(InterfaceName port);

    /// <summary>Makes a mirror on <see cref="Bridge"/> as ovs-cni does, which puts its ports in a moment later.</summary>
    public abstract void AddMirror(string name);

    /// <summary>Sets a mirror's output port by hand.</summary>
    public abstract void SetOutput(string mirror, InterfaceName port);

    /// <summary>Delays the database's updates. They arrive at the latest before the answer to an agent's next request.</summary>
    public abstract void DelayUpdates();

    /// <summary>The bridge that has the port, and its VLAN; null if there is no such port.</summary>
    public abstract (string Bridge, int? Tag)? Find(InterfaceName port);

    /// <summary>Fails the test if <paramref name="condition"/> does not hold in time.</summary>
    public abstract Task EventuallyAsync(Func<bool> condition, string what);

    /// <summary>A pod's access port; <paramref name="number"/> makes everything its own.</summary>
    public static DesiredUserPort Port(int number, string bridge = Bridge) => new(
        new InterfaceName($"fabtu{number}"),
        AttachmentId.Parse($"pod{number}/net1"),
        $"/run/netns/pod{number}",
        new UserBridgePort("", bridge, IsUserspace: true, "access", number, [], null, "", null, $"uid-{number}", 3000),
        () => $$"""{"pod":{{number}}}""");
}

using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Recognizes the devices and routes of another network plugin.</summary>
public interface IOtherPlugin : IContribution
{
    string Name { get; }

    /// <summary>How to remove what the plugin has left on a node, as an imperative.</summary>
    string Remedy { get; }

    /// <summary>Whether the plugin has created a device, for itself or for a pod.</summary>
    bool OwnsDevice(Link link);

    /// <summary>Whether a device is the host's end of a pod's interface.</summary>
    bool IsPodDevice(Link link);

    /// <summary>Whether the plugin has added a route that leads to pod addresses, but not through one of its own devices.</summary>
    /// <param name="link">The route's device; null if it has none, as a blackhole.</param>
    bool OwnsPodRoute(Route route, Link? link);
}

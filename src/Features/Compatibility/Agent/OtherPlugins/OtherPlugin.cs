using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;

namespace Fabric.Compatibility.Agent;

/// <summary>The names and numbers by which another network plugin's changes to a host are recognized.</summary>
internal abstract class OtherPlugin : IOtherPlugin
{
    public abstract string Name { get; }

    public virtual string Remedy => $"uninstall {Name}, delete its CNI configuration, and drain and reboot the node";

    /// <summary>The <c>type</c> in its CNI configuration.</summary>
    protected abstract string CniType { get; }

    /// <summary>Its directory in the BPF file system, and the prefix of its maps in <c>tc/globals</c>; null if it uses no BPF.</summary>
    public virtual (string Directory, string MapPrefix)? Pins => null;

    public abstract bool OwnsDevice(Link link);

    public virtual bool IsPodDevice(Link link) => false;

    public virtual bool OwnsPodRoute(Route route, Link? link) => false;

    /// <summary>Whether it has added a rule, and the kernel's routes in the rule's table.</summary>
    public virtual bool OwnsRule(RoutingRule rule) => false;

    /// <summary>Whether it has put a rule in the place of the first one, which looks up the host's own addresses.</summary>
    public virtual bool HasMovedLocalRule(RoutingRule rule) => false;

    /// <param name="name">The name of an iptables chain.</param>
    public abstract bool OwnsChain(string name);

    /// <param name="name">The name of an nftables table.</param>
    public virtual bool OwnsTable(string name) => false;

    /// <param name="name">The name of a BPF filter of tc.</param>
    public virtual bool OwnsFilter(string name) => false;

    /// <exception cref="IOException">The file can't be read.</exception>
    public bool OwnsConfiguration(string path) => CniConfigurations.FirstPluginOf(path) == CniType;

    /// <summary>Whether a name is a prefix and a given number of hexadecimal digits, as plugins name their pods' devices.</summary>
    protected static bool IsHashed(string name, string prefix, int digits) =>
        name.Length == prefix.Length + digits && name.StartsWith(prefix, StringComparison.Ordinal) && name[prefix.Length..].All(char.IsAsciiHexDigitLower);
}

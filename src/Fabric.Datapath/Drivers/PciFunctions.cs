using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Datapath.Drivers;

/// <summary>Reads from sysfs which NIC, uplink and representor belong to an SR-IOV virtual function (VF).</summary>
/// <remarks>
/// In switchdev mode, each port of the NIC's embedded switch is a network device. The uplink's <c>phys_port_name</c> is like <c>p0</c>, and a VF
/// representor's like <c>pf0vf3</c> (Documentation/networking/devlink/devlink-port.rst of the kernel).
/// </remarks>
internal sealed partial class PciFunctions(string devices = PciFunctions.Devices)
{
    private const string Devices = "/sys/bus/pci/devices";

    /// <summary>Drivers that expose a VF to userspace, so that the kernel has no network device for it.</summary>
    private static readonly string[] s_userspaceDrivers = ["vfio-pci", "uio_pci_generic", "igb_uio"];

    /// <returns>Either the VF's devices, or the requirement that the address violates, phrased to follow "must be".</returns>
    public (VfTopology? Topology, string? Requirement) Find(string address)
    {
        var function = Path.Combine(devices, address);
        if (!Directory.Exists(function))
            return (null, $"the PCI address of a device of this node; {Devices} lists them");
        var physical = Path.Combine(function, "physfn");
        if (!Directory.Exists(physical))
            return (null, "the PCI address of a virtual function, and this device is not one");
        var nic = TargetOf(physical);
        var ports = PortsOf(physical);
        if (ports.FirstOrDefault(p => p.SwitchId.Length > 0 && UplinkName().IsMatch(p.PortName)) is not { } uplink)
        {
            return (null, $"a virtual function of a NIC in switchdev mode, and {nic} is not in that mode: "
                + $"devlink dev eswitch set pci/{nic} mode switchdev");
        }
        if (NumberOf(physical, address) is not { } number)
            return (null, $"a virtual function listed in sysfs under its NIC {nic}");
        // A SmartNIC also has representors for other hosts' VFs. Their names begin with a controller number, so prefer a name without one.
        var representor = ports.Where(p => p.SwitchId == uplink.SwitchId && FunctionName().Match(p.PortName) is { Success: true } match
                && int.Parse(match.Groups["number"].ValueSpan, CultureInfo.InvariantCulture) == number)
            .OrderBy(p => p.PortName.StartsWith('c')).FirstOrDefault();
        return representor is null
            ? (null, $"a virtual function with a representor, and NIC {nic} has no representor for VF {number}")
            : (new VfTopology(number, uplink.Device, representor.Device, DevicesOf(address), HasUserspaceDriver(function)), null);
    }

    /// <summary>Whether the host still has the device.</summary>
    public bool Exists(string address) => Directory.Exists(Path.Combine(devices, address));

    /// <summary>The names of the PCI device's network interfaces in the host's namespace.</summary>
    public ImmutableArray<string> DevicesOf(string address) => List(Path.Combine(devices, address, "net"));

    private static ImmutableArray<Port> PortsOf(string physical)
    {
        var folder = Path.Combine(physical, "net");
        return [.. List(folder).Select(d => new Port(d, Read(Path.Combine(folder, d, "phys_switch_id")), Read(Path.Combine(folder, d, "phys_port_name"))))];
    }

    private static int? NumberOf(string physical, string address)
    {
        const string Prefix = "virtfn";
        foreach (var link in Directory.EnumerateFileSystemEntries(physical, Prefix + "*"))
        {
            if (TargetOf(link) == address && int.TryParse(Path.GetFileName(link.AsSpan())[Prefix.Length..], NumberStyles.None, null, out var number))
                return number;
        }
        return null;
    }

    private static bool HasUserspaceDriver(string function) => s_userspaceDrivers.Contains(TargetOf(Path.Combine(function, "driver")), StringComparer.Ordinal);

    /// <summary>The file name of a symbolic link's target; empty if there is no such link.</summary>
    private static string TargetOf(string link) => Path.GetFileName(new FileInfo(link).LinkTarget) ?? "";

    private static ImmutableArray<string> List(string folder) => Directory.Exists(folder)
        ? [.. Directory.EnumerateFileSystemEntries(folder).Select(Path.GetFileName).OfType<string>().Order(StringComparer.Ordinal)]
        : [];

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A device that is not a switch port has the file, but reading it fails with EOPNOTSUPP.
            return "";
        }
    }

    [GeneratedRegex("^p[0-9]+$")]
    private static partial Regex UplinkName();

    [GeneratedRegex("^(c[0-9]+)?pf[0-9]+vf(?<number>[0-9]{1,5})$")]
    private static partial Regex FunctionName();

    private sealed record Port(string Device, string SwitchId, string PortName);
}

/// <summary>The network devices that belong to a virtual function (VF).</summary>
/// <param name="Number">The VF's index on its NIC.</param>
/// <param name="Uplink">The physical function's device, which connects the NIC to the network.</param>
/// <param name="Representor">The VF's representor on the host.</param>
/// <param name="Devices">Those of the VF's own network devices that are in the host's namespace.</param>
internal sealed record VfTopology(int Number, string Uplink, string Representor, ImmutableArray<string> Devices, bool HasUserspaceDriver);

using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Datapath.Drivers;

/// <summary>Reads from sysfs how a virtual function (VF) hangs together with its network card's other ports.</summary>
/// <remarks>
/// In switchdev mode the card shows a port of its switch as a device for each: the uplink as <c>p0</c>, and for each virtual function a representor such
/// as <c>pf0vf3</c> (<c>phys_port_name</c>, Documentation/networking/devlink/devlink-port.rst of the kernel).
/// </remarks>
internal sealed partial class PciFunctions(string devices = PciFunctions.Devices)
{
    private const string Devices = "/sys/bus/pci/devices";

    /// <summary>Drivers that hand a function to a program, so that the kernel has no network device for it.</summary>
    private static readonly string[] s_userspaceDrivers = ["vfio-pci", "uio_pci_generic", "igb_uio"];

    /// <returns>Either the function's surroundings, or what its address must be instead.</returns>
    public (FunctionPlace? Place, string? Rule) Find(string address)
    {
        var function = Path.Combine(devices, address);
        if (!Directory.Exists(function))
            return (null, $"the PCI address of a device of this node; {Devices} lists them");
        var physical = Path.Combine(function, "physfn");
        if (!Directory.Exists(physical))
            return (null, "that of a virtual function, and this device is not one");
        var card = TargetOf(physical);
        var ports = PortsOf(physical);
        if (ports.FirstOrDefault(p => p.SwitchId.Length > 0 && UplinkName().IsMatch(p.PortName)) is not { } uplink)
        {
            return (null, $"a virtual function of a NIC in switchdev mode, and {card} is not in that mode: "
                + $"devlink dev eswitch set pci/{card} mode switchdev");
        }
        if (NumberOf(physical, address) is not { } number)
            return (null, $"a virtual function that its NIC {card} lists");
        // A card with processors of its own has ports for the functions of other machines too; their names begin with that machine's number.
        var representor = ports.Where(p => p.SwitchId == uplink.SwitchId && FunctionName().Match(p.PortName) is { Success: true } match
                && int.Parse(match.Groups["number"].ValueSpan, CultureInfo.InvariantCulture) == number)
            .OrderBy(p => p.PortName.StartsWith('c')).FirstOrDefault();
        return representor is null
            ? (null, $"a virtual function with a representor, and NIC {card} shows none for its function {number}")
            : (new FunctionPlace(number, uplink.Device, representor.Device, DevicesOf(address), HasUserspaceDriver(function)), null);
    }

    /// <summary>Whether the machine still has the device.</summary>
    public bool Exists(string address) => Directory.Exists(Path.Combine(devices, address));

    /// <summary>The names of the device's network devices in the host's namespace.</summary>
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

    /// <summary>The last part of what a symbolic link names; empty if there is no such link.</summary>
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
            // A device that is no port of a switch has the file, but reading it is an error (EOPNOTSUPP).
            return "";
        }
    }

    [GeneratedRegex("^p[0-9]+$")]
    private static partial Regex UplinkName();

    [GeneratedRegex("^(c[0-9]+)?pf[0-9]+vf(?<number>[0-9]{1,5})$")]
    private static partial Regex FunctionName();

    private sealed record Port(string Device, string SwitchId, string PortName);
}

/// <summary>A virtual function and its card's ports.</summary>
/// <param name="Number">The function's number on its card.</param>
/// <param name="Uplink">The device of the card's port to the network, which is the physical function's own.</param>
/// <param name="Representor">The device on the host at the other end of the function.</param>
/// <param name="Devices">The function's own network devices, as far as they are in the host's namespace.</param>
internal sealed record FunctionPlace(int Number, string Uplink, string Representor, ImmutableArray<string> Devices, bool HasUserspaceDriver);

using System.Net.NetworkInformation;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;

namespace Fabric.Node.Tests;

/// <summary>Virtual functions in a folder that looks like <c>/sys/bus/pci/devices</c>.</summary>
public sealed class PciFunctionsTests : IDisposable
{
    private const string Card = "0000:03:00.0", Function = "0000:03:00.5";

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t-pci").FullName;

    public PciFunctionsTests()
    {
        Directory.CreateDirectory(Path.Combine(_folder, Function, "net", "vf3"));
        Directory.CreateDirectory(Path.Combine(_folder, Card));
        File.CreateSymbolicLink(Path.Combine(_folder, Function, "physfn"), "../" + Card);
        File.CreateSymbolicLink(Path.Combine(_folder, Card, "virtfn3"), "../" + Function);
    }

    [Fact]
    public void The_representor_is_found_by_VF_index_and_the_local_controller_is_preferred()
    {
        AddPort("uplink", "p0");
        AddPort("a", "c1pf0vf3");
        AddPort("b", "pf0vf3");
        AddPort("c", "pf0vf30");
        AddPort("d", "pf0sf3");
        AddPort("e", "pf0vf3", switchId: "another");

        var (place, rule) = new PciFunctions(_folder).Find(Function);

        Assert.Null(rule);
        Assert.Equal((3, "uplink", "b", "vf3", false),
            (place!.Number, place.Uplink, place.Representor, Assert.Single(place.Devices), place.HasUserspaceDriver));
    }

    [Theory]
    [InlineData("vfio-pci", true)]
    [InlineData("mlx5_core", false)]
    public void A_VF_with_a_userspace_driver_is_recognized(string driver, bool isProgram)
    {
        AddPort("uplink", "p0");
        AddPort("rep", "pf0vf3");
        File.CreateSymbolicLink(Path.Combine(_folder, Function, "driver"), "../../drivers/" + driver);

        Assert.Equal(isProgram, new PciFunctions(_folder).Find(Function).Topology!.HasUserspaceDriver);
    }

    [Fact]
    public void The_error_for_a_NIC_not_in_switchdev_mode_names_the_command_that_enables_it()
    {
        AddPort("uplink", "p0", switchId: "");

        Assert.Contains($"devlink dev eswitch set pci/{Card} mode switchdev", new PciFunctions(_folder).Find(Function).Requirement, StringComparison.Ordinal);
    }

    [Fact]
    public void The_uplinks_of_a_bonded_NIC_are_the_bond_and_all_its_members()
    {
        Link[] all = [Device(1, "bond0", "bond", 0), Device(2, "up0", "", 1), Device(3, "up1", "", 1), Device(4, "up2", "", 0), Device(5, "br", "bridge", 0)];

        Assert.Equal("bond0 up0 up1", string.Join(' ', VfLinks.UplinksOf(all[2], all)));
        Assert.Equal("up2", Assert.Single(VfLinks.UplinksOf(all[3], all)));
        Assert.Equal("up2", Assert.Single(VfLinks.UplinksOf(all[3] with { MasterIndex = 5 }, all)));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private void AddPort(string device, string portName, string switchId = "7c8a0b")
    {
        var port = Directory.CreateDirectory(Path.Combine(_folder, Card, "net", device)).FullName;
        File.WriteAllText(Path.Combine(port, "phys_port_name"), portName + "\n");
        File.WriteAllText(Path.Combine(port, "phys_switch_id"), switchId + "\n");
    }

    private static Link Device(int index, string name, string kind, int master) => new()
    {
        Index = index, Name = name, Kind = kind, MasterIndex = master, Mac = PhysicalAddress.None, MtuBytes = 1500, Flags = LinkFlags.None, Alias = "",
        Group = 0, PeerIndex = 0, PeerNetnsId = null,
    };
}

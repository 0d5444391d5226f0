using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Node.Install;

namespace Fabric.Node.Tests;

/// <summary>An edit to the installed list stays, or a warning names it.</summary>
public sealed class ConflistEditTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-conflist-");
    private readonly List<string> _said = [];

    private string ListPath => Path.Combine(_folder.FullName, "10-fabric.conflist");

    private IEnumerable<string> Warnings => _said.Where(s => s.Contains("is rewritten", StringComparison.Ordinal));

    [Theory]
    [InlineData("""{"type":"bandwidth","capabilities":{"bandwidth":true}}""", true)]
    [InlineData("""{"type":"bandwidth","ingressRate":1000000,"ingressBurst":1000000}""", true)]
    [InlineData("""{"type":"bandwidth"}""", false)]
    public async Task The_plugin_bandwidth_shapes_ingress_as_long_as_it_is_in_the_list(string plugin, bool shapes)
    {
        var list = await EditAsync(l => l["plugins"]!.AsArray().Add(JsonNode.Parse(plugin)));
        Assert.Equal(shapes ? "false" : null, list["plugins"]![0]!["shapeIngress"]?.ToJsonString());
        Assert.Equal(plugin, list["plugins"]![1]!.ToJsonString());
        Assert.Empty(Warnings);
        Assert.Null((await EditAsync(l => l["plugins"]!.AsArray().RemoveAt(1)))["plugins"]![0]!["shapeIngress"]);
    }

    [Fact]
    public async Task Keys_in_Fabrics_entry_and_capabilities_that_are_turned_off_stay()
    {
        await EditAsync(l => (l["plugins"]![0]!["mtu"], l["plugins"]![0]!["capabilities"]!["bandwidth"]) = (1300, false));
        await StepAsync("/run/moved.sock");
        var own = Read()["plugins"]![0]!;
        Assert.Equal((1300, false, "/run/moved.sock"), ((int)own["mtu"]!, (bool)own["capabilities"]!["bandwidth"]!, (string?)own["agentSocket"]));
    }

    [Theory]
    [InlineData("\"pods\"", "\"mine\"", "name was \"mine\" and is \"pods\"")]
    [InlineData("\"cniVersion\": \"1.0.0\"", "\"cniVersion\": \"0.4.0\"", "cniVersion was \"0.4.0\"")]
    [InlineData("\"0.4.0\",", "", "cniVersions was")]
    [InlineData("/run/x.sock", "/run/y.sock", "agentSocket was \"/run/y.sock\"")]
    [InlineData("\"mac\": true,", "", "capabilities was")]
    [InlineData("\"fabric-cni\"", "\"ptp\"", "the plugins were [ptp] and are [fabric-cni, ptp]")]
    [InlineData("\"pods\",", "\"pods\",,", "it is not a network configuration list")]
    public async Task A_reverted_edit_is_reported_once_and_backed_up(string from, string to, string named)
    {
        await StepAsync();
        var edited = File.ReadAllText(ListPath).Replace(from, to, StringComparison.Ordinal);
        File.WriteAllText(ListPath, edited);
        await StepAsync();
        Assert.Contains(named, Assert.Single(Warnings), StringComparison.Ordinal);
        Assert.Equal(edited, File.ReadAllText(ListPath + ".rejected"));
        Assert.True(new InstalledFiles(_folder.FullName).Remove(_ => { }));
        Assert.Empty(_folder.GetFiles());
    }

    [Fact]
    public async Task A_changed_option_does_not_count_as_a_manual_edit()
    {
        await StepAsync();
        await StepAsync("/run/moved.sock");
        Assert.Empty(Warnings);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private JsonNode Read() => JsonNode.Parse(File.ReadAllText(ListPath))!;

    private async Task<JsonNode> EditAsync(Action<JsonNode> edit)
    {
        await StepAsync();
        var list = Read();
        edit(list);
        File.WriteAllText(ListPath, list.ToJsonString());
        await StepAsync();
        return Read();
    }

    /// <summary>Twice, because invalid JSON is replaced only if it is still there at the next check.</summary>
    private async Task StepAsync(string socket = "/run/x.sock")
    {
        var installer = new CniInstaller(new CniInstallation("/unused", null, _folder.FullName, "10-fabric.conflist", false),
            new InstalledFiles(_folder.FullName), socket, () => Readiness.Ready, new WorkQueues(TimeProvider.System), new ListLogger<CniInstaller>(_said));
        await installer.ReconcileAsync(isReady: true);
        await installer.ReconcileAsync(isReady: true);
    }
}

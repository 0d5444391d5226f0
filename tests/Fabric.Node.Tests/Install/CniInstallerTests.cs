using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Lab;
using Fabric.Node.Install;
using Fabric.Node.Tests.Kubernetes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests;

/// <summary>What is on a host after an agent has installed itself there, and after it is taken off.</summary>
public sealed class CniInstallerTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-install-");
    private Readiness _readiness = new(50, "starting");

    public CniInstallerTests()
    {
        foreach (var name in (string[])["bin", "conf", "state"])
            _folder.CreateSubdirectory(name);
        File.WriteAllText(At("fabric-cni"), "version 1");
    }

    [Fact]
    public async Task The_binary_is_installed_at_once_and_the_configuration_when_ADD_can_be_served()
    {
        var installer = Installer();
        Assert.Equal(WorkResult.RequeueAfter(TimeSpan.FromSeconds(1)), await installer.ReconcileAsync(_readiness.IsReady));
        Assert.Equal("version 1", File.ReadAllText(At("bin", "fabric-cni")));
        Assert.Equal("-rwxr-xr-x", ModeOf(At("bin", "fabric-cni")));
        Assert.Empty(Directory.GetFiles(At("conf")));
        _readiness = Readiness.Ready;
        await installer.ReconcileAsync(_readiness.IsReady);
        var list = Written();
        Assert.Equal(("1.0.0", "fabric-cni", "/run/x.sock"), (list["cniVersion"]!.ToString(), list["plugins"]![0]!["type"]!.ToString(),
            list["plugins"]![0]!["agentSocket"]!.ToString()));
        Assert.Single(list["plugins"]!.AsArray());
        Assert.Equal("""{"mac":true,"ips":true,"bandwidth":true,"portMappings":true}""", list["plugins"]![0]!["capabilities"]!.ToJsonString());
        Assert.Equal(["10-fabric.conflist"], Directory.GetFiles(At("conf")).Select(Path.GetFileName));
    }

    [Fact]
    public async Task An_installed_configuration_is_kept_and_restored_even_while_ADD_cannot_be_served()
    {
        _readiness = Readiness.Ready;
        var installer = Installer();
        await installer.ReconcileAsync(_readiness.IsReady);
        _readiness = new Readiness(50, "Open vSwitch is away");
        File.Delete(At("conf", "10-fabric.conflist"));
        await installer.ReconcileAsync(_readiness.IsReady);
        Assert.True(File.Exists(At("conf", "10-fabric.conflist")));
    }

    [Fact]
    public async Task A_newer_binary_replaces_the_older_one_and_its_aliases()
    {
        await Installer().ReconcileAsync(_readiness.IsReady);
        File.WriteAllText(At("fabric-cni"), "version 2");
        await Installer(names: true).ReconcileAsync(_readiness.IsReady);
        string[] names = ["fabric-cni", "ovs", "ovs-mirror-producer", "ovs-mirror-consumer", "linen", "ovn4nfvk8s-cni", "k-vswitch-cni"];
        Assert.All(names, n => Assert.Equal("version 2", File.ReadAllText(At("bin", n))));
    }

    [Fact]
    public async Task A_missing_directory_is_reported_and_retried()
    {
        Directory.Delete(At("bin"));
        _readiness = Readiness.Ready;
        var installer = Installer();
        Assert.NotNull((await installer.ReconcileAsync(_readiness.IsReady)).Failure);
        Assert.Contains(At("bin"), installer.Fault, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(At("conf")));
        Directory.CreateDirectory(At("bin"));
        await installer.ReconcileAsync(_readiness.IsReady);
        Assert.Null(installer.Fault);
        Assert.True(File.Exists(At("bin", "fabric-cni")) && File.Exists(At("conf", "10-fabric.conflist")));
    }

    [Fact]
    public async Task Uninstalling_removes_what_was_written_and_nothing_else()
    {
        _readiness = Readiness.Ready;
        File.WriteAllText(At("bin", "bridge"), "another plugin");
        await Installer(names: true).ReconcileAsync(_readiness.IsReady);
        File.WriteAllText(At("bin", "ovs"), "the real ovs-cni");
        var said = new List<string>();
        Assert.False(new InstalledFiles(At("state")).Remove(said.Add));
        Assert.Equal(["bridge", "ovs"], Directory.GetFiles(At("bin")).Select(Path.GetFileName).Order());
        Assert.Empty(Directory.GetFiles(At("conf")));
        Assert.Contains(said, s => s.Contains("ovs was not removed", StringComparison.Ordinal));
        // The next attempt finds only what was left.
        File.Delete(At("bin", "ovs"));
        Assert.True(new InstalledFiles(At("state")).Remove(said.Add));
        Assert.Empty(Directory.GetFiles(At("state")));
    }

    [Fact]
    public async Task A_missing_loopback_plugin_is_installed_and_one_of_a_package_is_neither_replaced_nor_removed()
    {
        await Installer().ReconcileAsync(isReady: true);
        Assert.Equal("version 1", File.ReadAllText(At("bin", "loopback")));

        File.WriteAllText(At("bin", "loopback"), "the reference plugin");
        await Installer().ReconcileAsync(isReady: true);

        Assert.True(new InstalledFiles(At("state")).Remove(_ => { }));
        Assert.Equal("the reference plugin", File.ReadAllText(Assert.Single(Directory.GetFiles(At("bin")))));
    }

    [Fact]
    public async Task A_fault_is_reported_once_however_long_it_lasts()
    {
        Directory.Delete(At("conf"));
        _readiness = Readiness.Ready;
        var warnings = new List<string>();
        var installer = Installer(log: new ListLogger<CniInstaller>(warnings));
        for (var i = 0; i < 5; i++)
            await installer.ReconcileAsync(isReady: true);
        Assert.Single(warnings, w => w.Contains("not installed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_file_record_whose_directory_is_missing_is_kept_and_reported()
    {
        await Installer().ReconcileAsync(isReady: false);
        Directory.Delete(At("bin"), recursive: true);
        var said = new List<string>();
        Assert.False(new InstalledFiles(At("state")).Remove(said.Add));
        Assert.Equal(2, said.Count(line => line.Contains("with the same mounts", StringComparison.Ordinal)));
        Assert.NotEmpty(new InstalledFiles(At("state")).Read());
    }

    [Fact]
    public void Uninstalling_removes_files_left_by_a_crash()
    {
        new InstalledFiles(At("state")).RecordPending(At("bin", "fabric-cni"), "version 1"u8);
        File.WriteAllText(At("bin", "fabric-cni.fabric-new"), "vers");
        Assert.True(new InstalledFiles(At("state")).Remove(_ => { }));
        Assert.Empty(Directory.GetFiles(At("bin")));
    }

    [Theory]
    [InlineData("0.3.1 0.4.0 1.0.0 1.1.0", "1.0.0", "0.3.1 0.4.0 1.0.0 1.1.0")]
    [InlineData("0.1.0 0.2.0 0.3.0 0.3.1 0.4.0", "0.4.0", "0.3.0 0.3.1 0.4.0")]
    [InlineData("1.1.0 1.2.0", "1.1.0", "1.1.0")]
    public async Task The_conflist_has_only_versions_that_portmap_supports(string spoken, string version, string versions)
    {
        Plugin("portmap", $$"""echo '{"cniVersion":"1.0.0","supportedVersions":["{{spoken.Replace(" ", "\",\"")}}"]}'""");
        await Installer().ReconcileAsync(isReady: true);
        var list = Written();
        Assert.Equal((version, versions), (list["cniVersion"]!.ToString(), string.Join(' ', list["cniVersions"]!.AsArray())));
        Assert.Equal(["fabric-cni", "portmap"], list["plugins"]!.AsArray().Select(p => p!["type"]!.ToString()));
        Assert.Equal([false, true], list["plugins"]!.AsArray().Select(p => p!["capabilities"]!["portMappings"] is not null));
    }

    [Theory]
    [InlineData("""echo '{"cniVersion":"0.2.0","supportedVersions":["0.1.0","0.2.0"]}'""", "it speaks CNI 0.1.0, 0.2.0, and Fabric 0.3.0")]
    [InlineData("""echo '{"code":4,"msg":"unknown CNI_COMMAND: VERSION"}'; exit 1""", "unknown CNI_COMMAND: VERSION")]
    [InlineData("exit 1", "does not answer VERSION: it says ''")]
    public async Task A_portmap_without_a_common_version_is_omitted_and_logged(string script, string cause)
    {
        Plugin("portmap", script);
        var warnings = new List<string>();
        var installer = Installer(log: new ListLogger<CniInstaller>(warnings));
        await installer.ReconcileAsync(isReady: true);
        await installer.ReconcileAsync(isReady: true);
        Assert.Equal("fabric-cni", Assert.Single(Written()["plugins"]!.AsArray())!["type"]!.ToString());
        Assert.Contains(cause, Assert.Single(warnings, w => w.Contains("portmap is omitted", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hanging_plugin_times_out_and_is_killed()
    {
        Plugin("portmap", $"echo $$ >{At("pid")}; exec sleep 1000");
        var patience = new FakeTimeProvider();
        var asked = new PluginVersions(At("bin", "portmap"), TimeSpan.FromSeconds(10), patience).GetSupportedAsync();
        await LabWait.UntilAsync(() => Task.FromResult(File.Exists(At("pid")) && File.ReadAllText(At("pid")).EndsWith('\n')), "it runs");
        patience.Advance(TimeSpan.FromSeconds(10));
        Assert.Contains("within 10 s", (await Assert.ThrowsAsync<IOException>(() => asked)).Message, StringComparison.Ordinal);
        LabWait.Until(() => !Directory.Exists($"/proc/{File.ReadAllText(At("pid")).Trim()}"), "it is gone");
    }

    [Fact]
    public async Task A_plugin_that_cannot_be_run_is_reported_with_the_kernels_error()
    {
        File.WriteAllText(At("bin", "portmap"), "no program");
        var versions = new PluginVersions(At("bin", "portmap"), TimeSpan.FromSeconds(10), TimeProvider.System);
        Assert.Contains("Permission denied", (await Assert.ThrowsAsync<IOException>(versions.GetSupportedAsync)).Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Debians_portmap_is_listed_with_its_supported_versions()
    {
        const string Debians = "/usr/lib/cni/portmap";
        Skip.IfNot(File.Exists(Debians), $"{Debians} is not there (containernetworking-plugins)");
        File.CreateSymbolicLink(At("bin", "portmap"), Debians);
        await Installer().ReconcileAsync(isReady: true);
        Assert.Equal(("1.0.0", 2), (Written()["cniVersion"]!.ToString(), Written()["plugins"]!.AsArray().Count));
    }

    /// <summary>As istio-cni writes it: the keys in their order, and its own plugin last (cni/pkg/install, insertCNIConfigMap).</summary>
    [Fact]
    public async Task A_service_mesh_entry_survives_reconciliation_upgrades_and_rewrites()
    {
        await Installer().ReconcileAsync(isReady: true);
        Append("istio-cni");
        var written = File.ReadAllText(At("conf", "10-fabric.conflist"));
        var running = Installer();
        for (var i = 0; i < 3; i++)
            Assert.Equal(WorkResult.RequeueAfter(TimeSpan.FromMinutes(1)), await running.ReconcileAsync(isReady: true));
        Assert.Equal(written, File.ReadAllText(At("conf", "10-fabric.conflist")));

        Plugin("portmap", """echo '{"cniVersion":"1.0.0","supportedVersions":["0.4.0","1.0.0"]}'""");
        await Installer(socket: "/run/moved.sock").ReconcileAsync(isReady: true);
        Assert.Equal(["fabric-cni", "portmap", "istio-cni"], Types());
        Assert.Equal("/run/moved.sock", Written()["plugins"]![0]!["agentSocket"]!.ToString());
        Assert.Equal("""{"type":"istio-cni","ambient_enabled":false}""", Written()["plugins"]![2]!.ToJsonString());

        File.Delete(At("bin", "portmap"));
        await running.ReconcileAsync(isReady: true);
        Assert.Equal(["fabric-cni", "istio-cni"], Types());
    }

    [Fact]
    public async Task The_conflist_has_only_versions_that_third_party_plugins_support()
    {
        await Installer().ReconcileAsync(isReady: true);
        Append("linkerd-cni");
        Plugin("linkerd-cni", """echo '{"cniVersion":"1.0.0","supportedVersions":["0.1.0","0.3.1","0.4.0","1.0.0"]}'""");
        await Installer().ReconcileAsync(isReady: true);
        Assert.Equal("0.3.1 0.4.0 1.0.0", string.Join(' ', Written()["cniVersions"]!.AsArray()));
        Assert.Equal(["fabric-cni", "linkerd-cni"], Types());
    }

    [Fact]
    public async Task A_third_party_plugin_without_a_common_version_is_kept_and_reported()
    {
        await Installer().ReconcileAsync(isReady: true);
        Append("old-cni");
        Plugin("old-cni", """echo '{"cniVersion":"0.2.0","supportedVersions":["0.1.0","0.2.0"]}'""");
        var warnings = new List<string>();
        await Installer(log: new ListLogger<CniInstaller>(warnings)).ReconcileAsync(isReady: true);
        Assert.Contains("third-party plugin old-cni", Assert.Single(warnings, w => w.Contains("it speaks CNI 0.1.0", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.Equal(["fabric-cni", "old-cni"], Types());
    }

    [Fact]
    public async Task A_portmap_with_settings_of_its_own_is_not_Fabrics_and_stays()
    {
        Plugin("portmap", """echo '{"cniVersion":"1.0.0","supportedVersions":["1.0.0"]}'""");
        await Installer().ReconcileAsync(isReady: true);
        var list = Written();
        list["plugins"]![1]!["backend"] = "nftables";
        list["disableCheck"] = true;
        File.WriteAllText(At("conf", "10-fabric.conflist"), list.ToJsonString());
        await Installer(socket: "/run/moved.sock").ReconcileAsync(isReady: true);
        Assert.Equal(["fabric-cni", "portmap"], Types());
        Assert.Equal("nftables", Written()["plugins"]![1]!["backend"]!.ToString());
        Assert.Null(Written()["plugins"]![0]!["capabilities"]!["portMappings"]);
        Assert.True((bool)Written()["disableCheck"]!);
    }

    [Theory]
    [InlineData("")]
    [InlineData("""{"cniVersion":"1.0.0","name":"pods","plugins":[{"type":"fab""")]
    [InlineData("""{"cniVersion":"1.0.0","name":"pods","plugins":[{"mtu":1400}]}""")]
    [InlineData("""{"name":"pods","name":"twice","plugins":[]}""")]
    public async Task An_invalid_conflist_is_replaced_unless_it_is_still_being_written(string half)
    {
        await Installer().ReconcileAsync(isReady: true);
        var whole = File.ReadAllText(At("conf", "10-fabric.conflist"));
        var installer = Installer();
        File.WriteAllText(At("conf", "10-fabric.conflist"), half);
        Assert.NotNull((await installer.ReconcileAsync(isReady: true)).Failure);
        Assert.Contains("is not a network configuration list", installer.Fault, StringComparison.Ordinal);
        Assert.Equal(half, File.ReadAllText(At("conf", "10-fabric.conflist")));
        await installer.ReconcileAsync(isReady: true);
        Assert.Equal((whole, null), (File.ReadAllText(At("conf", "10-fabric.conflist")), installer.Fault));
    }

    [Fact]
    public async Task A_custom_file_mode_of_the_conflist_is_preserved()
    {
        await Installer().ReconcileAsync(isReady: true);
        File.SetUnixFileMode(At("conf", "10-fabric.conflist"), AtomicFile.Private);
        await Installer(socket: "/run/moved.sock").ReconcileAsync(isReady: true);
        Assert.Equal("-rw-------", ModeOf(At("conf", "10-fabric.conflist")));
    }

    [Fact]
    public async Task Uninstalling_removes_the_conflist_even_with_a_service_mesh_entry()
    {
        await Installer().ReconcileAsync(isReady: true);
        Append("istio-cni");
        var said = new List<string>();
        Assert.True(new InstalledFiles(At("state")).Remove(said.Add));
        Assert.Empty(Directory.GetFiles(At("conf")));
        Assert.Contains(said, s => s.Contains("10-fabric.conflist removed, including these third-party plugins: istio-cni", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Uninstalling_keeps_a_conflist_without_Fabrics_plugin()
    {
        await Installer().ReconcileAsync(isReady: true);
        File.WriteAllText(At("conf", "10-fabric.conflist"), """{"cniVersion":"1.0.0","name":"other","plugins":[{"type":"bridge"}]}""");
        var said = new List<string>();
        Assert.False(new InstalledFiles(At("state")).Remove(said.Add));
        Assert.Contains(said, s => s.Contains("10-fabric.conflist was not removed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_configuration_that_takes_precedence_is_logged_once_and_is_a_fault_until_removed()
    {
        var said = new List<string>();
        var installer = Installer(log: new ListLogger<CniInstaller>(said));
        await installer.ReconcileAsync(isReady: true);
        Assert.Null(installer.Fault);
        File.WriteAllText(At("conf", "05-cilium.conflist"), """{"cniVersion":"0.3.1","name":"cilium","plugins":[{"type":"cilium-cni"}]}""");
        for (var i = 0; i < 3; i++)
            await installer.ReconcileAsync(isReady: true);
        Assert.Contains("05-cilium.conflist, which comes before 10-fabric.conflist and calls cilium-cni", installer.Fault, StringComparison.Ordinal);
        Assert.Single(said, s => s.Contains("05-cilium.conflist", StringComparison.Ordinal));
        Assert.NotNull(installer.InstalledPaths);
        var facts = installer.AddTo(NodeNetworkReportTests.Facts());
        Assert.Equal((installer.Fault, false), (Assert.Single(facts.Conditions), Assert.Single(facts.ObjectConditions).IsTrue));
        File.Delete(At("conf", "05-cilium.conflist"));
        await installer.ReconcileAsync(isReady: true);
        Assert.Null(installer.Fault);
        facts = installer.AddTo(NodeNetworkReportTests.Facts());
        Assert.Empty(facts.Conditions);
        Assert.Equal(new("Installed", true, "Written", installer.InstalledPaths), Assert.Single(facts.ObjectConditions));
        Assert.Contains(said, s => s.Contains("new pods get Fabric's network", StringComparison.Ordinal));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private CniInstaller Installer(bool names = false, ILogger<CniInstaller>? log = null, string socket = "/run/x.sock") => new(
        new CniInstallation(At("fabric-cni"), At("bin"), At("conf"), "10-fabric.conflist", names), new InstalledFiles(At("state")),
        socket, () => _readiness, new WorkQueues(TimeProvider.System), log ?? NullLogger<CniInstaller>.Instance);

    private JsonNode Written() => JsonNode.Parse(File.ReadAllText(At("conf", "10-fabric.conflist")))!;

    private string[] Types() => [.. Written()["plugins"]!.AsArray().Select(p => p!["type"]!.ToString())];

    /// <summary>Reads the list, sorts its keys, adds a plugin, and puts a new file in the list's place.</summary>
    private void Append(string type)
    {
        var list = Written().AsObject();
        list["plugins"]!.AsArray().Add(new JsonObject { ["type"] = type, ["ambient_enabled"] = false });
        var sorted = new JsonObject(list.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => KeyValuePair.Create(p.Key, p.Value?.DeepClone())));
        File.WriteAllText(At("conf", "new"), sorted.ToJsonString());
        File.Move(At("conf", "new"), At("conf", "10-fabric.conflist"), overwrite: true);
    }

    private void Plugin(string name, string script)
    {
        File.WriteAllText(At("bin", name), $"#!/bin/sh\n{script}\n");
        File.SetUnixFileMode(At("bin", name), UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    private string At(params string[] path) => Path.Combine([_folder.FullName, .. path]);

    private static string ModeOf(string path) =>
        "-" + string.Concat(Enumerable.Range(0, 9).Select(i => ((int)File.GetUnixFileMode(path) >> (8 - i) & 1) == 1 ? "rwx"[i % 3] : '-'));
}

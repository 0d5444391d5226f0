using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Lab;
using Fabric.Node.Install;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>Two nodes with a containerd each, whose CNI binary and configuration are Fabric's.</summary>
public sealed class ContainerdLab() : EndToEndLab(2)
{
    private readonly Dictionary<EndToEndNode, LabContainerd> _runtimes = [];

    protected override string? Missing => base.Missing ?? LabContainerd.Missing;

    public LabContainerd Of(EndToEndNode node) => _runtimes[node];

    /// <summary>The configuration by which containerd knows Fabric on that node.</summary>
    public static string ConfListOf(EndToEndNode node) => Path.Combine(ConfDirOf(node), "10-fabric.conflist");

    /// <summary>Puts binary and configuration where that node's containerd looks, as its agent does with the options for it.</summary>
    public static async Task InstallAsync(EndToEndNode node)
    {
        var wanted = new CniInstallation(Shipped.Plugin, BinDirOf(node), ConfDirOf(node), "10-fabric.conflist", HasCompatibilityNames: false);
        var installer = new CniInstaller(wanted, new InstalledFiles(node.Ovs.Folder), node.CniSocket, () => Readiness.Ready,
            new WorkQueues(TimeProvider.System), NullLogger<CniInstaller>.Instance);
        await installer.ReconcileAsync(isReady: true);
        Assert.Null(installer.Fault);
    }

    /// <summary>Leaves out the plugins that don't know STATUS yet.</summary>
    public static void InstallConfListWithoutOthers(EndToEndNode node) =>
        File.WriteAllBytes(ConfListOf(node), Conflist.Encode(Conflist.Build(node.CniSocket, [], null, [])));

    protected override async Task PrepareAsync()
    {
        foreach (var node in Nodes)
        {
            var bin = Directory.CreateDirectory(BinDirOf(node)).FullName;
            Directory.CreateDirectory(ConfDirOf(node));
            File.CreateSymbolicLink(Path.Combine(bin, "portmap"), "/usr/lib/cni/portmap");
            await InstallAsync(node);
            _runtimes[node] = LabContainerd.Start(node.Lab, bin, ConfDirOf(node));
        }
    }

    protected override void Unprepare()
    {
        foreach (var runtime in _runtimes.Values)
            runtime.Dispose();
    }

    private static string BinDirOf(EndToEndNode node) => Path.Combine(node.Ovs.Folder, "cni-bin");

    private static string ConfDirOf(EndToEndNode node) => Path.Combine(node.Ovs.Folder, "cni-conf");
}

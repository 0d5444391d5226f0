using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A node's agent from the image, run by containerd with the capabilities, mounts, environment and options of k8s/fabric.yaml.</summary>
internal sealed class AgentContainer : IDisposable
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private readonly EndToEndNode _node;
    private readonly LabContainer _init;
    private readonly LabContainer _agent;
    private LabSandbox? _sandbox;
    private string? _id;

    public AgentContainer(EndToEndNode node)
    {
        (_node, Host) = (node, new HostFolders(node));
        var manifest = Manifest.Read();
        File.WriteAllText(Path.Combine(Host.Of("config", null), "fabric.yaml"), manifest.Options);
        Host.DescribeRuntime();
        var containers = manifest.ContainersOf("fabric-node", Host.Of);
        var store = node.Options["cluster-store"]["sqlite:".Length..];
        _init = containers[0];
        // There is no Kubernetes here, so it shares the store of the lab's other agents.
        _agent = containers[1] with
        {
            Args = ["--node-name", node.Lab.Name, "--cluster-store", $"sqlite:/store/{Path.GetFileName(store)}", "--pod-cidr-source", "fabric",
                "--datapath-type", node.Ovs.Datapath.Type, "--underlay-address", node.Options["underlay-address"]],
            Mounts = [.. containers[1].Mounts, (Path.GetDirectoryName(store)!, "/store", false)],
        };
        Runtime = LabContainerd.Start(node.Lab, Host.CniBin, Host.CniConf);
    }

    public HostFolders Host { get; }

    public LabContainerd Runtime { get; }

    public string Image => _agent.Image;

    public string InitLog => LogOf(_init);

    /// <summary>Imports the image, runs the init container, and then a test's body. Its failure tells what the agent logged.</summary>
    public async Task TestAsync(Func<Task> body)
    {
        Runtime.Import(Shipped.AgentImage, Image);
        _sandbox = await Runtime.RunPodAsync("fabric-system", "fabric-node", "fabric-node", hostNetwork: true);
        await Runtime.RunToEndAsync(_sandbox, _init);
        try
        {
            await body();
        }
        catch (Exception e)
        {
            throw new EndToEndException($"{e.Message}\n--- container of {_node.Lab.Name} ---\n{LogOf(_agent)}", e);
        }
    }

    /// <summary>Stops the container that runs, if any, starts another, and waits until STATUS succeeds.</summary>
    public async Task StartAsync(string image, params string[] arguments)
    {
        await StopAsync();
        _id = await Runtime.StartContainerAsync(_sandbox!, _agent with { Image = image, Args = [.. _agent.Args, .. arguments] });
        await LabWait.UntilAsync(
            async () => File.Exists(_node.CniSocket) && (await _node.Call("STATUS").RunAsync()).Succeeded, "the agent is ready", TimeSpan.FromSeconds(60));
    }

    /// <summary>Runs the image's <c>fabric</c> beside the agent.</summary>
    public string Fabric(params string[] arguments) => Runtime.Exec(_id!, ["/usr/bin/fabric", .. arguments]);

    /// <summary>Stops the agent, and runs the pod of k8s/uninstall.yaml until it is ready.</summary>
    /// <returns>Its log, which says what became of each thing.</returns>
    public async Task<string> UninstallAsync()
    {
        await StopAsync();
        var containers = Manifest.Read("uninstall.yaml").ContainersOf("fabric-uninstall", Host.Of);
        var uninstall = containers[1] with
        {
            Args = [.. containers[1].Args.Where(a => !a.StartsWith("--kubernetes", StringComparison.Ordinal))],
            Mounts = [.. containers[1].Mounts, (_node.Ovs.RunFolder, "/run/openvswitch", false), (Host.Of("run", "/run/fabric"), "/run/fabric", false)],
        };
        await Runtime.RunToEndAsync(_sandbox!, containers[0]);
        _id = await Runtime.StartContainerAsync(_sandbox!, uninstall);
        try
        {
            LabWait.Until(() => LogOf(uninstall).Contains("nothing of Fabric is left on this node", StringComparison.Ordinal), "it is done");
        }
        catch (LabException e)
        {
            throw new EndToEndException(LogOf(uninstall), e);
        }
        LabWait.Until(
            () => _node.Namespace.Run("curl", "-s", "http://127.0.0.1:9440/uninstalled").Contains("nothing of Fabric is left", StringComparison.Ordinal),
            "the readiness probe is told");
        // It has stayed until it was told to end.
        await StopAsync();
        return LogOf(uninstall);
    }

    public void Dispose() => Runtime.Dispose();

    private async Task StopAsync()
    {
        if (_id is not null)
            Assert.Equal(0, await Runtime.StopContainerAsync(_id, Grace));
        _id = null;
    }

    private string LogOf(LabContainer container) => Runtime.LogOf(_sandbox!, container);
}

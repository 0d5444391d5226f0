using System.Collections.Concurrent;
using System.Globalization;
using Fabric.Actors;
using Fabric.Compatibility.Agent;
using Fabric.Contracts;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Node.Tests.OvsCni;

/// <summary><see cref="OvsUserBridges"/> on a scratch Open vSwitch.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsUserBridgesTests : UserBridgesContract
{
    protected override async Task RunOnLoopAsync(Func<UserBridgeBench, Task> test, string name)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var ovs = ScratchOvs.Start(datapath: LabDatapath.Userspace);
        var escaped = new ConcurrentQueue<Exception>();
        await using (var loop = new EventLoop("contract", escaped.Enqueue))
        {
            await loop.RunAsync(async () =>
            {
                await using var bench = new Bench(ovs);
                await test(bench);
            });
        }
        Assert.Empty(escaped);
    }

    private sealed class Bench(ScratchOvs ovs) : UserBridgeBench, IAsyncDisposable
    {
        private readonly NetworkNamespace _host = NetworkNamespace.Open(ovs.Namespace.NetnsPath);
        private readonly List<OvsUserBridges> _made = [];
        private readonly OvsdbRelay _relay = new(ovs);

        public override IUserBridges NewBridges()
        {
            var made = new OvsUserBridges(_relay.Endpoint, new NodeName("node-a"), TimeProvider.System, _host);
            _made.Add(made);
            return made;
        }

        public override void AddBridge(string name) => ovs.AddBridge(name, "standalone");

        public override void AddDevice(InterfaceName name) => ovs.Namespace.Run(
            ["ip", "-batch", "-"], null, $"link add {name} type veth peer name {name}p\nlink set {name} up\nlink set {name}p up\n");

        public override void ChangeTag(InterfaceName port, int tag) =>
            ovs.Vsctl("set", "Port", port.Value, string.Create(CultureInfo.InvariantCulture, $"tag={tag}"));

        public override void DeletePort(InterfaceName port) => ovs.Vsctl("del-port", port.Value);

        public override void AddMirror(string name) => ovs.Vsctl("--", "--id=@m", "create", "Mirror", $"name={name}",
            "external_ids:owner=ovs-cni.network.kubevirt.io", "--", "add", "Bridge", Bridge, "mirrors", "@m");

        public override void SetOutput(string mirror, InterfaceName port) =>
            ovs.Vsctl("set", "Mirror", mirror, $"output_port={ovs.Vsctl("get", "Port", port.Value, "_uuid").Trim()}");

        public override void DelayUpdates() => _relay.HoldUntilNextRequest();

        public override (string Bridge, int? Tag)? Find(InterfaceName port)
        {
            var bridge = ovs.Vsctl("list-br").Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .FirstOrDefault(b => ovs.Vsctl("list-ports", b).Split('\n').Contains(port.Value));
            return bridge is null ? null
                : (bridge, int.TryParse(ovs.Vsctl("get", "Port", port.Value, "tag").Trim(), CultureInfo.InvariantCulture, out var tag) ? tag : null);
        }

        public override Task EventuallyAsync(Func<bool> condition, string what) => LabWait.UntilAsync(() => Task.FromResult(condition()), what);

        public async ValueTask DisposeAsync()
        {
            foreach (var made in _made)
                await made.DisposeAsync();
            await _relay.DisposeAsync();
            _host.Dispose();
        }
    }
}

using Fabric.Compatibility.Agent;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The bridges of a machine that are not Fabric's, with Fabric's ports on them. They outlive the agent.</summary>
internal sealed class UserBridgeState(KernelState kernel)
{
    private readonly List<SimulatedUserBridges> _listeners = [];
    private int _lastOfPort;

    public SortedSet<string> Bridges { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<InterfaceName, Row> Rows { get; } = [];

    public List<Mirror> Mirrors { get; } = [];

    public void Attend(SimulatedUserBridges listener) => _listeners.Add(listener);

    public void AddBridge(string name)
    {
        Bridges.Add(name);
        Tell();
    }

    public void Change(InterfaceName port, int tag)
    {
        Rows[port].Tag = tag;
        Tell();
    }

    public void Delete(InterfaceName port)
    {
        Rows.Remove(port);
        foreach (var mirror in Mirrors)
            mirror.Leave(port.Value, null);
        Tell();
    }

    /// <summary>Puts the port as it is wanted.</summary>
    public void Put(DesiredUserPort port)
    {
        var number = Rows.GetValueOrDefault(port.Name)?.OfPort ?? ++_lastOfPort;
        Rows[port.Name] = new Row(port) { OfPort = number, Tag = port.Port.Tag };
        Tell();
    }

    /// <summary>Whether the port's device is there and up.</summary>
    public bool IsUp(InterfaceName port) => kernel.Links.TryGetValue(port.Value, out var link) && link.IsHostUp;

    private void Tell()
    {
        foreach (var listener in _listeners)
            listener.HearLater();
    }

    /// <summary>A mirror that ovs-cni or an agent has made.</summary>
    internal sealed class Mirror(string bridge, string name, bool isOwn)
    {
        private readonly SortedSet<string> _sources = new(StringComparer.Ordinal);
        private readonly SortedSet<string> _destinations = new(StringComparer.Ordinal);

        public string Bridge { get; } = bridge;

        public string Name { get; } = name;

        /// <summary>Whether an agent has made it.</summary>
        public bool IsOwn { get; } = isOwn;

        public string? Output { get; set; }

        public bool IsEmpty => _sources.Count == 0 && _destinations.Count == 0 && Output is null;

        public MirrorOnBridge Seen => new(Name, [.. _sources], [.. _destinations], Output);

        public void Join(string port, PortMirrorRole use)
        {
            if (use.Ingress)
                _sources.Add(port);
            if (use.Egress)
                _destinations.Add(port);
            if (use.Output)
                Output ??= port;
        }

        /// <param name="isConsumer">As in <see cref="MirrorChange"/>; null: the port gives up all its parts.</param>
        public void Leave(string port, bool? isConsumer)
        {
            if (isConsumer != true)
            {
                _sources.Remove(port);
                _destinations.Remove(port);
            }
            if (isConsumer != false && Output == port)
                Output = null;
        }
    }

    /// <summary>A port in the database.</summary>
    internal sealed class Row(DesiredUserPort made)
    {
        public DesiredUserPort Made { get; } = made;

        public required int OfPort { get; init; }

        public required int? Tag { get; set; }
    }
}

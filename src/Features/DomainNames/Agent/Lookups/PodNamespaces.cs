using Fabric.Entities;

namespace Fabric.DomainNames.Agent;

/// <summary>The namespaces of this node's pods.</summary>
internal interface IPodNamespaces
{
    /// <param name="port">A pod's OpenFlow port.</param>
    string? Of(uint port);

    bool Contains(string name);
}

/// <summary>Indexes the node's ports when a lookup fails, so that an ADD pays nothing for it.</summary>
internal sealed class PodNamespaces(Func<NodeState> state) : IPodNamespaces
{
    private readonly Dictionary<uint, string> _byPort = [];
    private object? _indexed;

    public string? Of(uint port) => Index().GetValueOrDefault(port);

    public bool Contains(string name) => Index().ContainsValue(name);

    private Dictionary<uint, string> Index()
    {
        var ports = state().Ports;
        if (ReferenceEquals(ports, _indexed))
            return _byPort;

        _indexed = ports;
        _byPort.Clear();
        foreach (var port in ports.Values)
        {
            if (port is { OfPort: { } number, Request.Pod: { } pod })
                _byPort[number.Value] = pod.Namespace;
        }
        return _byPort;
    }
}

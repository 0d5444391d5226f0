using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>The terms by which the archive finds the nodes that had a pod or an address. A search is by prefix.</summary>
public static partial class IndexTerms
{
    /// <summary>Terminates a term in the index.</summary>
    public const char Terminator = '=';

    /// <summary>Kubernetes truncates a workload's name to this length when it generates a pod name from it.</summary>
    private const int MaxNameLength = 58;

    /// <summary>A pod's term. As a search prefix, it finds all pods whose names begin with this name.</summary>
    public static string OfPod(string ns, string name) => $"pods/{Escape(ns)}/{Escape(name)}";

    public static string OfAddress(IpAddress address) => $"addresses/{Escape($"{address}")}";

    public static IEnumerable<string> Of(NodeState state) =>
        state.Ports.Values.SelectMany(port => port.Addresses.Select(assigned => OfAddress(assigned.Address)).Concat(Of(port.Request)));

    public static IEnumerable<string> Of(IEvent? e) => e switch
    {
        PortEvent.AttachmentRequested { Pod: { Namespace.Length: > 0 } pod } => [OfPod(pod.Namespace, pod.Name)],
        PortEvent.AddressAssigned assigned => [OfAddress(assigned.Address.Address)],
        _ => [],
    };

    /// <summary>Validates a term or a search prefix, because both become parts of storage keys.</summary>
    public static bool IsValid(string? term) => term is not null && TermPattern().IsMatch(term);

    /// <summary>Makes a name safe for keys: runtimes other than Kubernetes allow arbitrary names. A collision only costs an unnecessary read.</summary>
    private static string Escape(string name) => string.Concat(name.Take(MaxNameLength).Select(c => char.IsAsciiLetterOrDigit(c) || c == '-' ? c : '_'));

    [GeneratedRegex(@"\A(addresses|pods/[A-Za-z0-9_-]{1,58})/[A-Za-z0-9_-]{0,58}=?\z")]
    private static partial Regex TermPattern();
}

using System.Text.Json.Nodes;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Converts MetalLB's objects for an announcement protocol other than ARP and NDP.</summary>
public interface IMetalLbConverter : IContribution
{
    /// <summary>The resource names in kubectl's format.</summary>
    IEnumerable<string> Resources { get; }

    /// <summary>Names the converted objects in the command's help, after "MetalLB's pools".</summary>
    string Description { get; }

    /// <summary>The kind of its advertisements.</summary>
    string AdvertisementKind { get; }

    /// <summary>The fields of each kind's spec that it reads. Any other field gets a warning.</summary>
    IReadOnlyDictionary<string, string[]> Fields { get; }

    /// <param name="pools">The IPAddressPools that were converted.</param>
    IEnumerable<JsonObject> Convert(MetalLbConversion conversion, IReadOnlyList<MetalLbObject> pools);
}

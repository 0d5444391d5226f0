using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>For whom a node's flows translate connections to Services.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<ServiceScope>))]
public enum ServiceScope : byte
{
    /// <summary>For nobody: the host does it, by kube-proxy.</summary>
    [JsonStringEnumMemberName("off")]
    Off,

    /// <summary>For its pods. The host does it for the node itself and for clients outside.</summary>
    [JsonStringEnumMemberName("pods")]
    Pods,

    /// <summary>For everybody: its pods, the node itself and clients outside.</summary>
    [JsonStringEnumMemberName("all")]
    All,
}

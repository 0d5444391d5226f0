using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The clients whose Service traffic is load-balanced by the node's flows.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<ServiceScope>))]
public enum ServiceScope : byte
{
    /// <summary>None: kube-proxy handles all Service traffic.</summary>
    [JsonStringEnumMemberName("off")]
    Off,

    /// <summary>The node's pods. kube-proxy handles the host and external clients.</summary>
    [JsonStringEnumMemberName("pods")]
    Pods,

    /// <summary>The node's pods, the host and external clients.</summary>
    [JsonStringEnumMemberName("all")]
    All,
}

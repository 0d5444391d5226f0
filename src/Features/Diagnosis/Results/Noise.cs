using System.Text.Json.Serialization;

namespace Fabric.Diagnosis;

/// <summary>The kinds of failed connections that a healthy cluster has too.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<NoiseKind>))]
public enum NoiseKind
{
    /// <summary>A policy denies a connection that has no success in the time range.</summary>
    [JsonStringEnumMemberName("alwaysDenied")]
    AlwaysDenied,

    /// <summary>A client briefly tried many ports of one address.</summary>
    [JsonStringEnumMemberName("portScan")]
    PortScan,

    /// <summary>A client briefly tried one port of many addresses.</summary>
    [JsonStringEnumMemberName("addressScan")]
    AddressScan,

    /// <summary>The client connected to another address of the destination instead.</summary>
    [JsonStringEnumMemberName("fallback")]
    Fallback,

    /// <summary>A pod was still starting.</summary>
    [JsonStringEnumMemberName("startup")]
    Startup,
}

/// <summary>One line that stands for all failures of a kind in a survey.</summary>
public sealed record FoldedFailures(NoiseKind Kind, string Text);

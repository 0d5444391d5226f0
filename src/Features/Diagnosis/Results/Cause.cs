using System.Text.Json.Serialization;

namespace Fabric.Diagnosis;

/// <summary>The kinds of causes that <c>fabric why</c> tells apart.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Cause>))]
public enum Cause
{
    /// <summary>A network policy denies it.</summary>
    [JsonStringEnumMemberName("policy")]
    Policy,

    /// <summary>Another flow drops it.</summary>
    [JsonStringEnumMemberName("dropped")]
    Dropped,

    [JsonStringEnumMemberName("noService")]
    NoService,

    [JsonStringEnumMemberName("noEndpoint")]
    NoEndpoint,

    [JsonStringEnumMemberName("wrongPort")]
    WrongPort,

    [JsonStringEnumMemberName("sourceRange")]
    SourceRange,

    /// <summary>The Service proxy's behavior does not match the Service.</summary>
    [JsonStringEnumMemberName("proxy")]
    Proxy,

    [JsonStringEnumMemberName("noPod")]
    NoPod,

    [JsonStringEnumMemberName("noListener")]
    NoListener,

    [JsonStringEnumMemberName("refused")]
    Refused,

    [JsonStringEnumMemberName("noAnswer")]
    NoAnswer,

    [JsonStringEnumMemberName("unreachable")]
    Unreachable,

    /// <summary>The resolver answers with an error.</summary>
    [JsonStringEnumMemberName("lookup")]
    Lookup,

    [JsonStringEnumMemberName("nodeDown")]
    NodeDown,

    [JsonStringEnumMemberName("brokenPath")]
    BrokenPath,

    [JsonStringEnumMemberName("mtu")]
    Mtu,

    [JsonStringEnumMemberName("switchDown")]
    SwitchDown,

    [JsonStringEnumMemberName("conntrackFull")]
    ConntrackFull,
}

namespace Fabric.Services;

/// <summary>The properties by which a node chooses endpoints. An endpoint in several EndpointSlices has the traits with the greatest value.</summary>
[Flags]
public enum EndpointTraits : byte
{
    /// <summary>It is not ready, but is terminating and still serving.</summary>
    None = 0,

    /// <summary>It has zone hints, which may or may not include this node's zone.</summary>
    HasZoneHints = 1,

    /// <summary>Clients in this node's zone should prefer it.</summary>
    IsForZone = 2,

    HasNodeHints = 4,

    IsForNode = 8,

    /// <summary>It is on this node.</summary>
    IsLocal = 16,

    IsReady = 32,
}

namespace Fabric.Messages;

/// <summary>The versions of the storage format of journals and cluster streams.</summary>
/// <remarks>
/// A release that adds event formats has the next level. It reads all levels up to its own, but writes the new formats only after the upgrade
/// is finalized. From then on, older releases can't join the cluster.
/// </remarks>
public static class FormatLevel
{
    public const int First = 1;

    /// <summary>The last release's level. This version writes no earlier one, so journals and clusters are raised to it without a delay.</summary>
    public const int OldestWritten = 5;

    /// <summary>From this level on, agents publish their host ports, and accept the external clients that other nodes relay.</summary>
    public const int Relays = 6;

    /// <summary>From this level on, the virtual networks of earlier releases need grants too.</summary>
    public const int NetworkGrants = 6;

    /// <summary>The highest level that this version reads.</summary>
    public const int Newest = 6;
}

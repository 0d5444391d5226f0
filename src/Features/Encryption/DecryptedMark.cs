namespace Fabric.Encryption;

/// <summary>The packet mark with which the host tells the bridge that a tunnel packet came through WireGuard.</summary>
public static class DecryptedMark
{
    public const uint Value = 0xFAB4_0001;

    /// <summary>The bit that the flows test, since they can't test for inequality. The host may change other bits of a packet that it routes back.</summary>
    public const uint Bit = 0x8000_0000;
}

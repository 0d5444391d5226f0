using Fabric.Linux.Interop;

namespace Fabric.Linux;

/// <summary>The user as which this process runs.</summary>
public static class ProcessUser
{
    /// <summary>The effective user id. In a container, it often has no name.</summary>
    public static uint Id => Libc.EffectiveUserId();
}

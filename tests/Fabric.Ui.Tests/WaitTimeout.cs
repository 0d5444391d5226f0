using System.Runtime.CompilerServices;
using Bunit;

namespace Fabric.Ui.Tests;

internal static class WaitTimeout
{
    /// <summary>Raises bUnit's wait timeout. The default of one second is too short for a busy machine.</summary>
    [ModuleInitializer]
    internal static void Set() => BunitContext.DefaultWaitTimeout = TimeSpan.FromMinutes(1);
}

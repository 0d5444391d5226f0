using AngleSharp.Dom;
using Bunit;
using Microsoft.AspNetCore.Components;

namespace Fabric.Ui.Tests;

internal static class ComponentActions
{
    /// <summary>Waits until an element exists and is enabled, then acts on it. bUnit alone would also click a disabled button.</summary>
    /// <remarks>Journal queries can trigger a render at any time, so the element is found and used on the renderer's dispatcher.</remarks>
    public static async Task ActAsync<T>(this IRenderedComponent<T> page, string selector, Action<IElement> act)
        where T : IComponent
    {
        var enabled = $"{selector}:not([disabled])";
        await page.WaitForElementAsync(enabled);
        await page.InvokeAsync(() => act(page.Find(enabled)));
    }
}

using AngleSharp.Dom;
using Bunit;
using Microsoft.AspNetCore.Components;

namespace Fabric.Ui.Tests;

internal static class Acting
{
    /// <summary>Acts on an element as a person can: once it is there and enabled. bUnit by itself also clicks a button that is disabled.</summary>
    /// <remarks>Answers of journals draw a view in several steps, at any moment, so the element is found and used while nothing is drawn.</remarks>
    public static async Task ActAsync<T>(this IRenderedComponent<T> page, string selector, Action<IElement> act)
        where T : IComponent
    {
        var enabled = $"{selector}:not([disabled])";
        await page.WaitForElementAsync(enabled);
        await page.InvokeAsync(() => act(page.Find(enabled)));
    }
}
